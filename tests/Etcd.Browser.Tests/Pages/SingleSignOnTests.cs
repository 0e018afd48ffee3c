using Etcd.Client;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Hosting;
using Microsoft.Playwright;
using static Etcd.Browser.Tests.Pages.KeyBrowserFixture;
using static Etcd.TestKit.FakeIdentityProvider;

namespace Etcd.Browser.Tests.Pages;

/// <summary>Single sign-on with a provider that has faults. deploy/tests/sign-in uses a real one, behind an HTTPS proxy.</summary>
[Trait("Category", "CI")]
[Needs("chromium")]
public sealed class SingleSignOnTests : IAsyncLifetime
{
    private readonly KeyBrowserFixture _shown = new();
    private FakeIdentityProvider _provider = null!;
    private ServerProcess _etcd = null!;
    private EtcdClient _root = null!;
    private IPage _page = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string AsRoot => $"Endpoints={_etcd.ClientUrl};Username=root;Password=secret";

    private ILocator Alert => _page.GetByRole(AriaRole.Alert);

    public async ValueTask InitializeAsync()
    {
        _provider = await StartAsync();
        _etcd = await ServerProcess.StartAsync(ServerProgram.Ours, [.. _provider.ServerFlags, UnreachableUrlFlag], Cancel);
        _root = new EtcdClient(AsRoot);
        await _root.Kv.PutAsync("config/Open", "false", null, Cancel);
        await _root.Kv.PutAsync("private/key", "value", null, Cancel);
    }

    public async ValueTask DisposeAsync()
    {
        foreach (IAsyncDisposable part in (IAsyncDisposable[])[_shown, _root, _etcd, _provider])
            await part.DisposeAsync();
    }

    [Fact]
    public async Task A_failure_names_its_cause_and_passwords_still_work()
    {
        await OpenAsync("access");
        (Faults, string)[] failures =
        [
            (Faults.Down, "status 503"), (Faults.Denied, "canceled. Unknown <b>audience"), (Faults.WrongSecret, "responded with invalid_client."),
            (Faults.WrongNonce, "nonce"), (Faults.Opaque, "opaque access token"), (Faults.OtherGroup, $"does not accept {Person}"),
            (Faults.Truncated, "response is invalid"),
        ];
        foreach ((Faults fault, string cause) in failures)
        {
            await SignOnAsync(fault);
            await Expect(Alert).ToContainTextAsync(cause);
            await Expect(_page.Button("Sign out")).ToHaveCountAsync(0);
        }

        await _page.GotoAsync($"{_shown.Address}/signin-oidc?code=old&state=old");
        await Expect(Alert).ToContainTextAsync("This sign-in has expired");

        // Without authentication, the cluster would admit every visitor.
        await _root.Auth.DisableAsync(null, Cancel);
        await _page.GotoAsync($"{_shown.Address}/keys");
        await SignOnAsync(Faults.None);
        await Expect(Alert).ToContainTextAsync("authentication is disabled");
        await _root.Auth.EnableAsync(null, Cancel);

        _provider.Fault = Faults.Down;
        await _page.SignInAsync("root", "secret");
        await Expect(_page.Row("private/")).ToBeVisibleAsync();
        await _page.GetByRole(AriaRole.Link, new() { Name = "Users" }).ClickAsync();
        await Expect(_page.GetByRole(AriaRole.Main)).ToContainTextAsync("config*");
        await Expect(_page.GetByRole(AriaRole.Main)).Not.ToContainTextAsync("$2");

        // This revokes root's tokens. A session that had kept the password would get a new one.
        await _root.Auth.ChangePasswordAsync("root", "secret", null, Cancel);
        await _page.ReloadAsync();
        await Expect(Alert).ToContainTextAsync("no longer accepts your session");
        await SignOnAsync(Faults.NoRefreshToken);
        await Expect(_page.GetByRole(AriaRole.Heading, new() { Name = "Your roles" })).ToBeVisibleAsync();
        await _page.GetByRole(AriaRole.Link, new() { Name = "Keys" }).ClickAsync();
        await Expect(_page.Row("config/")).ToBeVisibleAsync();
        await Expect(_page.Row("private/")).ToHaveCountAsync(0);

        using IHost instance = await StartInstanceAsync();
        await PrepareRolloutAsync();
        await Expect(Alert).ToContainTextAsync("Your session cannot be renewed");
    }

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData("access", Faults.None)]
    [InlineData("id", Faults.Opaque)]
    internal async Task A_rollout_outlasts_tokens_and_a_sign_out_and_a_revoked_session_ends(string token, Faults fault)
    {
        using IHost instance = await StartInstanceAsync();
        _provider.TokenLife = TimeSpan.FromSeconds(15);
        await OpenAsync(token);
        await SignOnAsync(fault);
        await PrepareRolloutAsync();
        await _page.GetByLabel("Bake time").FillAsync("3600");
        await _page.GetByLabel("Commit even if a key is not tried").CheckAsync();
        await _page.Button("Start rollout").ClickAsync();
        await Expect(_page.Button("Promote to all")).ToBeVisibleAsync();
        await _page.GetByRole(AriaRole.Link, new() { Name = Person }).ClickAsync();
        await _page.Button("Sign out").ClickAsync();

        DateTime later = _provider.Expiry + (2 * _provider.TokenLife);
        await UntilAsync(() => _provider.Expiry > later);
        await SignOnAsync(fault);
        await OpenSettingsAsync();
        await _page.Button("Promote to all").ClickAsync();
        await Expect(_page.GetByText("Rollout committed")).ToBeVisibleAsync();
        await Expect(_page.GetByRole(AriaRole.Region, new() { Name = "History" })).ToContainTextAsync(Person);

        _provider.Fault = Faults.Revoked;
        await Expect(_page.GetByRole(AriaRole.Link, new() { Name = "Sign in again" })).ToBeVisibleAsync();
        await _page.ReloadAsync();
        await Expect(_page.Button("Sign in")).ToBeVisibleAsync();
        await Expect(Alert).ToContainTextAsync("Your session has expired");
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task An_unsaved_edit_outlasts_an_outage_of_the_provider()
    {
        _provider.TokenLife = TimeSpan.FromSeconds(15);
        await OpenAsync("access");
        await SignOnAsync(Faults.None);
        await _page.Row("config/").ClickAsync();
        await _page.Row("Open").ClickAsync();
        await _page.Value.FillAsync("unsaved");

        _provider.Fault = Faults.Down;
        await Expect(Alert).ToContainTextAsync("could not be renewed");
        await _root.Kv.PutAsync("config/Meanwhile", "1", null, Cancel);
        _provider.Fault = Faults.None;

        await Expect(_page.Row("Meanwhile")).ToBeVisibleAsync();
        await Expect(Alert).ToHaveCountAsync(0);
        await Expect(_page.Value).ToHaveValueAsync("unsaved");
    }

    [Fact]
    public async Task An_expired_session_is_renewed_from_a_dialog_which_keeps_its_edit()
    {
        await OpenAsync("access");
        _provider.TokenLife = TimeSpan.FromSeconds(15);
        await SignOnAsync(Faults.NoRefreshToken);
        await OpenSettingsAsync();
        await _page.GetByLabel("Edit Open").ClickAsync();
        await _page.Value.FillAsync("true");

        _provider.TokenLife = TimeSpan.FromHours(1);
        IPage second = await _page.Context.RunAndWaitForPageAsync(() => _page.OpenDialog.GetByText("Sign in again").ClickAsync());
        await second.GetByText("Continue with single sign-on").ClickAsync();
        await Expect(second.GetByLabel("Edit Open")).ToBeVisibleAsync();

        await Expect(Alert).ToHaveCountAsync(0);
        await _page.Button("Review").ClickAsync();
        await _page.Button("Save").ClickAsync();
        await UntilAsync(async () => (await _root.Kv.GetAsync("config/Open", null, Cancel))?.Value == "true");
    }

    private async Task OpenAsync(string token)
    {
        await _shown.ShowAsync(_etcd.ClientUrl, new(_provider.BrowserVariables)
        {
            ["ETCD_BROWSER_PUBLIC_URL"] = _shown.Address,
            ["ETCD_BROWSER_OIDC_TOKEN"] = token,
        });
        _page = await _shown.OpenAsync("keys");
    }

    private Task SignOnAsync(Faults fault)
    {
        _provider.Fault = fault;
        return _page.GetByText("Continue with single sign-on").ClickAsync();
    }

    private async Task OpenSettingsAsync()
    {
        await Expect(_page.GetByRole(AriaRole.Link, new() { Name = Person })).ToBeVisibleAsync();
        await _page.GotoAsync($"{_shown.Address}/settings?layer=config/");
    }

    private async Task PrepareRolloutAsync()
    {
        await OpenSettingsAsync();
        await Expect(_page.GetByText("1 of 1 applied")).ToBeVisibleAsync();
        await _page.GetByRole(AriaRole.Switch).ClickAsync();
        await _page.GetByLabel("Roll out gradually").CheckAsync();
        await Expect(_page.GetByLabel("Author")).ToHaveCountAsync(0);
    }

    private async Task<IHost> StartInstanceAsync()
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.AddEtcdSource(source =>
        {
            (source.ConnectionString, source.ReloadOnChange, source.ReportAs) = (AsRoot, true, "shop");
            source.AddPrefix("config/");
        });
        IHost host = builder.Build();
        await host.StartAsync(Cancel);
        return host;
    }
}
