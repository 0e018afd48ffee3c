using System.Text.Json;
using System.Text.RegularExpressions;
using Etcd.Client;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Microsoft.Playwright;
using static Etcd.Browser.Tests.Pages.KeyBrowserFixture;
using static Etcd.TestKit.FakeIdentityProvider;

namespace Etcd.Browser.Tests.Pages;

/// <summary>Goal: each recipe in docs/reference/access.md works. Method: its options and its rule, against a mock with that provider's documented behavior.</summary>
[Trait("Category", "CI")]
[Needs("chromium")]
public sealed class ProviderRecipeTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("Entra ID", Dialects.EntraId)]
    [InlineData("Entra ID, with access tokens", Dialects.EntraId)]
    [InlineData("Keycloak", Dialects.Keycloak)]
    [InlineData("Okta", Dialects.Okta)]
    [InlineData("Google", Dialects.Google)]
    [InlineData("Dex", Dialects.Dex)]
    internal async Task A_person_signs_in_stays_signed_in_and_signs_out(string recipe, Dialects dialect)
    {
        string[] row = [.. File.ReadLines(Path.Combine(Repository.Root, "docs/reference/access.md")).Single(line => line.StartsWith($"| {recipe} |", StringComparison.Ordinal))
            .Replace("CLIENT", "browser", StringComparison.Ordinal).Split('|').Select(static cell => cell.Trim().Replace("`", "", StringComparison.Ordinal))];
        await using FakeIdentityProvider provider = await StartAsync();
        (provider.Dialect, provider.TokenLife) = (dialect, TimeSpan.FromSeconds(10));
        provider.IssuerPath = dialect == Dialects.Okta ? new Uri(row[2]).AbsolutePath.TrimEnd('/') : "";
        string issuer = provider.Url + provider.IssuerPath + (row[2].Contains("sts.windows.net", StringComparison.Ordinal) ? "/v1/" : "");
        object[] rules = [new { claims = JsonElement.Parse(row[4]), user = "editors" }];
        string issuers = JsonSerializer.Serialize(new { issuers = new[] { new { issuer, audience = row[3], rules } } });
        await using ServerProcess etcd = await ServerProcess.StartAsync(
            ServerProgram.Ours, [.. provider.ServerFlags[..^1], $"--auth-issuers={issuers}", UnreachableUrlFlag], Cancel);
        await using var root = new EtcdClient($"Endpoints={etcd.ClientUrl};Username=root;Password=secret");
        await using var shown = new KeyBrowserFixture();
        Dictionary<string, string> variables = new(provider.BrowserVariables) { ["ETCD_BROWSER_PUBLIC_URL"] = shown.Address, ["ETCD_BROWSER_OIDC_PARAMETER"] = "" };
        foreach (Match option in Regex.Matches(row[5], "--oidc-([a-z]+) ([^ ]+)"))
        {
            string name = $"ETCD_BROWSER_OIDC_{option.Groups[1].Value.ToUpperInvariant()}";
            variables[name] = $"{variables.GetValueOrDefault(name)} {option.Groups[2]}";
        }

        await shown.ShowAsync(etcd.ClientUrl, variables);
        IPage page = await shown.OpenAsync("keys");
        await page.GetByText("Continue with single sign-on").ClickAsync();
        ILocator person = page.GetByRole(AriaRole.Link, new() { Name = Person });
        await Expect(person).ToBeVisibleAsync();

        DateTime firstExpiry = provider.Expiry;
        await UntilAsync(() => provider.Refreshes > 0 && DateTime.UtcNow > firstExpiry);
        await root.Kv.PutAsync("config/Open", "true", null, Cancel);
        await page.ReloadAsync();
        await Expect(page.Row("config/")).ToBeVisibleAsync();

        await person.ClickAsync();
        await page.Button("Sign out").ClickAsync();
        await Expect(page.Button("Sign out")).ToHaveCountAsync(0);
        await page.GotoAsync(shown.Address);
        await Expect(page.Button("Sign in")).ToBeVisibleAsync();
    }
}
