using Etcd.TestKit;
using Etcd.TestKit.Processes;
using static Etcd.Executable.Tests.Secrets.OptionDeclarations;

namespace Etcd.Executable.Tests.Secrets;

/// <content>The key browser's client secret and people's tokens, with each fault of the identity provider.</content>
public sealed partial class LeakTests
{
    // It cannot be combined with --user.
    private const string ClientSecretFlag = "--oidc-client-secret";

    [Fact]
    public async Task Single_sign_on_shows_no_secret()
    {
        await using FakeIdentityProvider provider = await FakeIdentityProvider.StartAsync();
        await using ServerProcess etcd = await ServerProcess.StartAsync(
            ServerProgram.Ours, [.. provider.ServerFlags, "--log-level=debug", "--audit-log=stdout"], Cancel);
        string url = $"http://127.0.0.1:{FreePorts.Take()}";
        var variables = new Dictionary<string, string>(provider.BrowserVariables) { ["Logging__Console__LogLevel__Default"] = "Debug" };
        await using var browser = CapturedProcess.Start(BrowserProgram, ["--endpoints", etcd.ClientUrl, "--listen", url, "--public-url", url], variables);
        await browser.WaitForLineAsync("The key browser is listening", Cancel);

        List<string> seen = [];
        using var http = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false });
        foreach (FakeIdentityProvider.Faults fault in Enum.GetValues<FakeIdentityProvider.Faults>())
        {
            provider.Fault = fault;
            for (Uri? next = new(url + "/sign-in/oidc"); next is not null;)
            {
                using HttpResponseMessage response = await http.GetAsync(next, Cancel);
                seen.Add(response + await response.Content.ReadAsStringAsync(Cancel));
                next = response.Headers.Location is { } location ? new Uri(next, location) : null;
            }
        }

        Assert.Contains(seen, static page => page.Contains("You are signed in", StringComparison.Ordinal));
        foreach (string secret in provider.Issued.Append(FakeIdentityProvider.ClientSecret))
            _secretMarkers.Add(secret, secret[^24..]);

        _secretMarkers.Search("a response", string.Concat(seen));
        _secretMarkers.Search("a log", string.Join('\n', browser.Lines.Concat(etcd.Process.Lines)));
        _secretMarkers.Search("the help", (await CapturedProcess.RunAsync(BrowserProgram, ["--help"], variables, cancellation: Cancel)).Output);
        _secretMarkers.AssertNoLeak();
    }
}
