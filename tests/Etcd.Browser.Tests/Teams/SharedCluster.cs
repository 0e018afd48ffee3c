using System.Globalization;
using System.Text.Json;
using System.Text.RegularExpressions;
using Aspire.Hosting.Users;
using Etcd.Browser.Tests.Pages;
using Etcd.Client;
using Etcd.Client.Hosting;
using Etcd.Configuration;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Playwright;

namespace Etcd.Browser.Tests.Teams;

/// <summary>
/// The running services Orders and Billing, with settings, a lock and a schedule each. Their teams sign in with single sign-on, and have the
/// grants that the AppHost and the chart give them.
/// </summary>
internal sealed class SharedCluster : IAsyncDisposable
{
    public static readonly string[] Services = ["Orders", "Billing"];

    private static readonly string[] Groups = ["orders", "billing", "viewers", "guests"];

    private readonly Stack<IAsyncDisposable> _parts = new();
    private readonly List<IHost> _hosts = [];
    private readonly string _auditLog = Path.GetTempFileName();
    private FakeIdentityProvider _provider = null!;
    private ServerProcess _etcd = null!;

    public KeyBrowserFixture Shown { get; } = new();

    public EtcdClient Root { get; private set; } = null!;

    public string Url => _etcd.ClientUrl;

    public bool JobsFail { get; set; }

    /// <summary>The audit records of denied calls.</summary>
    public IEnumerable<string> Denials =>
        LiveFile.ReadAllText(_auditLog).Split('\n').Where(static line => line.Contains("\"denied\"", StringComparison.Ordinal));

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private string AsRoot => $"Endpoints={_etcd.ClientUrl};Username=root;Password=secret";

    public async Task StartAsync()
    {
        _parts.Push(_provider = await FakeIdentityProvider.StartAsync());
        var rules = Groups.Select(static name => new { claims = new { groups = name }, user = name });
        string issuers = JsonSerializer.Serialize(new { issuers = new[] { new { issuer = _provider.Url, audience = "urn:etcd", rules } } });
        string[] grants = [.. GrantsOf("orders", "Orders", "readwrite"), .. GrantsOf("billing", "Billing", "readwrite"), .. GrantsOf("viewers", "Orders", "read")];
        _parts.Push(_etcd = await ServerProcess.StartAsync(
            ServerProgram.Ours,
            [
                "--initial-root-password=secret", "--bcrypt-cost=4", $"--audit-log={_auditLog}", $"--auth-issuers={issuers}",
                $"--managed-users={string.Join(',', grants)}", "--managed-token-users=orders,billing,viewers",
                KeyBrowserFixture.UnreachableUrlFlag,
            ],
            Cancel));
        _parts.Push(Root = new EtcdClient(AsRoot));
        _parts.Push(Shown);
        Task showing = Shown.ShowAsync(_etcd.ClientUrl, new(_provider.BrowserVariables) { ["ETCD_BROWSER_PUBLIC_URL"] = Shown.Address });
        await Root.Auth.AddUserAsync("guests", "unused", null, Cancel);
        await ResetSettingsAsync();
        foreach (string service in Services)
            await StartServiceAsync(service);

        await showing;
    }

    /// <summary>Signs in as root, or as a person in some groups.</summary>
    public async Task<IPage> SignInAsync(string[]? groups, string path = "")
    {
        _provider.Groups = groups ?? [];
        IPage page = await Shown.OpenAsync(path);
        await (groups is null ? page.SignInAsync("root", "secret") : page.GetByText("Continue with single sign-on").ClickAsync());
        await KeyBrowserFixture.Expect(page.Locator(".person")).ToBeVisibleAsync();
        return page;
    }

    /// <summary>Writes the settings that are missing or have changed.</summary>
    public async Task ResetSettingsAsync()
    {
        await SaveAsync("config/common/", new() { ["Color"] = "shared-value", ["FeatureManagement:Beta"] = "true" });
        foreach (string service in Services)
        {
            await SaveAsync($"config/{service}/", new() { ["Limit"] = $"{service}-value", ["Open"] = "true" });
            await SaveAsync($"config/{service}@Production/", new() { ["Url"] = $"{service}-url" });
        }
    }

    /// <summary>How many calls of a method the member has served.</summary>
    public async Task<long> CountCallsAsync(string method)
    {
        using var http = new HttpClient();
        string metrics = await http.GetStringAsync(new Uri($"{_etcd.ClientUrl}/metrics"), Cancel);
        Match count = Regex.Match(metrics, $$"""^grpc_server_started_total\{.*grpc_method="{{method}}".*\} (\d+)""", RegexOptions.Multiline);
        return long.Parse(count.Groups[1].Value, CultureInfo.InvariantCulture);
    }

    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_hosts.Select(static host => host.StopAsync()));
        _hosts.ForEach(static host => host.Dispose());
        foreach (IAsyncDisposable part in _parts)
            await part.DisposeAsync();

        File.Delete(_auditLog);
    }

    private static IEnumerable<string> GrantsOf(string user, string service, string access)
    {
        var keys = new TeamKeys(new ServicePrefixes(service, service, "config/"), [], ["[service]/"]);
        return keys.Read.Select(prefix => $"{user}:read:{Uri.EscapeDataString(prefix)}")
            .Concat(keys.Owned.Select(prefix => $"{user}:{access}:{Uri.EscapeDataString(prefix)}"));
    }

    private async Task SaveAsync(string layer, Dictionary<string, string?> settings)
    {
        var store = new EtcdSettingsStore(Root, layer);
        await store.ApplyAsync(await store.PlanEditAsync(settings, Cancel), "setup", null, Cancel);
    }

    private async Task StartServiceAsync(string service)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(new() { ApplicationName = service });
        builder.AddEtcdSource(source =>
        {
            (source.ConnectionString, source.ReloadOnChange, source.ReportAs, source.InstanceName) = (AsRoot, true, service, $"{service}-0");
            foreach (string layer in (string[])["common", "Production", service, $"{service}@Production"])
                source.AddPrefix($"config/{layer}/");
        });
        builder.Services.AddSingleton<IEtcdClient>(Root).AddSingleton(this);
        builder.Services.AddEtcdSchedule<Job>("[service]/report", "0 3 29 2 *", null, options => options.Instance = $"{service}-0");
        builder.Services.AddEtcdLeaderElection($"elections/{service}/cleanup");
        _hosts.Add(builder.Build());
        await _hosts[^1].StartAsync(Cancel);
        foreach (string prefix in (string[])[$"elections/{service}/", $"schedules/{service}%2F", $"config-status/{service}/"])
            await UntilAsync(async () => await Root.Kv.CountAsync(EtcdRange.Prefix(prefix), null, Cancel) > 0);
    }

    private sealed class Job(SharedCluster cluster) : IScheduledJob
    {
        public Task RunAsync(EtcdOccurrence occurrence, CancellationToken stoppingToken) =>
            cluster.JobsFail ? throw new InvalidOperationException() : Task.CompletedTask;
    }
}
