using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Aspire.Hosting.Users;
using Etcd.Client;
using Etcd.Configuration;
using Etcd.Ctl;
using Etcd.TestKit.Members;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.Configuration;

namespace Etcd.CommandLine.Tests.Config;

/// <summary>
/// Goal: a team manages its service with only a team's grants, and no other service can interfere. Method: a member with the users that the
/// AppHost would declare, an instance of Orders, and the audit log for denied calls.
/// </summary>
public sealed class TeamTests : IAsyncLifetime
{
    private const string Layers = """["config/common/","config/Production/","config/Orders/","config/Orders@Production/"]""";

    private static readonly EtcdRolloutOptions OneStage = new() { Stages = [EtcdRolloutStage.Count(1)], Bake = TimeSpan.Zero, AllowsUntried = true };

    private readonly TempFolder _folder = new();
    private readonly RSA _key = RSA.Create(2048);
    private readonly Stack<IAsyncDisposable> _owned = [];
    private InProcessMember _member = null!;
    private EtcdClient _root = null!;
    private IConfigurationRoot _orders = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public async ValueTask InitializeAsync()
    {
        _owned.Push(_member = await InProcessMember.StartAsync(configure: options => options with { AuditLog = _folder.File("audit.log") }));
        _root = Connect("root");
        await _root.Auth.AddUserAsync("root", "pw", null, Cancel);
        await _root.Auth.GrantRoleAsync("root", "root", null, Cancel);
        foreach (string name in (string[])["Orders", "Billing"])
        {
            var keys = new ServicePrefixes(name, name, "config/");
            await AddUserAsync(name, [.. keys.Read, .. keys.Layer("Production"), .. keys.Layer($"{name}@Production")], keys.ReadWrite(["[service]/"]));
        }

        var team = new TeamKeys(new ServicePrefixes("Orders", "orders", "config/"), [], ["[service]/"]);
        await AddUserAsync("owner", team.Read, team.Owned);
        await AddUserAsync("viewer", team.Read.Concat(team.Owned), []);
        await _root.Auth.EnableAsync(null, Cancel);
        _orders = await StartAsync("Orders", source =>
        {
            source.AddPrefix("config/common/").AddPrefix("config/Production/").AddPrefix("config/Orders/").AddPrefix("config/Orders@Production/");
            source.PrivateKey = _key.ExportPkcs8PrivateKeyPem();
        });
    }

    public async ValueTask DisposeAsync()
    {
        foreach (IAsyncDisposable part in _owned)
            await part.DisposeAsync();
        _key.Dispose();
        _folder.Dispose();
    }

    [Theory]
    [InlineData("config/Orders/")]
    [InlineData("config/Orders@Production/")]
    [Trait("Category", "CI")]
    public async Task An_owner_runs_every_command_and_a_viewer_the_reading_ones(string layer)
    {
        string import = $"config import {layer} - --format env";
        Assert.Contains("1 of 1 instances applied", await RunAsync("owner", $"{import} --wait", "Limit=1"));
        Assert.Contains("1 instance accepted", await RunAsync("owner", $"{import} --check", "Limit=2"));
        Task<string> aborted = RunAsync("owner", $"{import} --stages 1 --bake 1h", "Limit=2", exitCode: 1);
        await UntilAsync(() => _orders["Limit"] == "2");
        Assert.Contains("RUNNING in stage 1", await RunAsync("viewer", $"config status {layer}"));
        await RunAsync("owner", $"config abort {layer}");
        Assert.Contains("Aborted by owner", await aborted);

        Task<string> promoted = RunAsync("owner", $"{import} --stages 1 --bake 1h --wait", "Limit=3");
        await UntilAsync(() => _orders["Limit"] == "3");
        await using var watch = new RunningCommand("--endpoints", _member.Url, "--user=viewer:pw", "config", "watch", layer);
        await watch.ReadAsync(1);
        await RunAsync("owner", $"config promote {layer}");
        Assert.Contains("Only the reports of Orders were read", await promoted);
        Assert.Equal(0, (await watch.WaitForEndAsync()).ExitCode);

        long revision = (await _root.Kv.GetAsync(layer + "Limit", null, Cancel))!.ModRevision;
        await RunAsync("owner", $"config revert {layer} {revision} --wait");
        await RunAsync("owner", $"{import} --prune --wait --overwrite-manual-edits", $"Secret={Seal("Secret")}");
        using var otherKey = RSA.Create(3072);
        string foreign = EtcdSealingKey.Parse(otherKey.ExportSubjectPublicKeyInfoPem()).Seal("Other", "hush");
        Assert.Contains("Nothing was written", await RunAsync("owner", $"config seed {layer} - --format env", $"Other={foreign}", exitCode: 1));
        // It cannot rule out copies in the history of config/, and says so.
        Assert.Contains("1 setting purged", await RunAsync("owner", $"config purge {layer} --setting Limit", exitCode: 1));
        foreach (string command in (string[])["export", "history", "status"])
            await RunAsync("viewer", $"config {command} {layer}");
        await RunAsync("viewer", $"config diff {layer} - --format env", "Limit=9", exitCode: 7);
        await RunAsync("viewer", import, "Limit=9", exitCode: 1);
    }

    [Fact]
    public async Task An_owner_operates_its_schedules_and_locks()
    {
        EtcdClient service = Connect("Orders");
        await using var locks = new EtcdLocks(service);
        await using EtcdLock held = await locks.AcquireAsync("Orders/job", Cancel);
        await service.Kv.PutAsync("schedules/Orders%2Fa/state", """{"schedule":"daily","next":"2130-01-06T03:00:00Z","running":{}}""", null, Cancel);

        foreach (string command in (string[])["pause", "resume", "trigger"])
            await RunAsync("owner", $"schedule {command} Orders/a");
        Assert.Contains("triggered", await RunAsync("viewer", "schedule list Orders/a"));
        await RunAsync("viewer", "schedule history Orders/a");
        await RunAsync("owner", "schedule cancel Orders/a", exitCode: 1);
        Assert.Contains("locks/Orders/job", await RunAsync("viewer", "locks list locks/Orders/"));
        await RunAsync("owner", "locks evict locks/Orders/job");

        Assert.Equal(0, await CountDenialsAsync());
    }

    [Theory]
    [InlineData(true, 1)]
    [InlineData(false, 2)]
    [Trait("Category", "CI")]
    public async Task A_store_repeats_no_denied_call_and_asks_only_for_the_reports_that_it_is_given(bool isTold, int denials)
    {
        var store = new EtcdSettingsStore(Connect("owner"), "config/Orders/") { ReportingServices = isTold ? ["Orders"] : null };
        foreach (string value in (string[])["1", "2"])
        {
            EtcdSettingsResult result = await store.ApplyAsync(await PlanAsync(store, value), "ann", null, Cancel);
            Assert.True((await store.WaitForPropagationAsync(result, Patience, Cancel)).IsComplete);
            Assert.Empty(await store.GetRunningRolloutsAsync(Cancel));
            Assert.NotEmpty(await store.GetHistoryAsync(Cancel));
        }

        Assert.Equal(denials, await CountDenialsAsync());
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_partial_view_of_a_shared_layer_is_not_taken_for_no_readers()
    {
        EtcdClient viewer = Connect("viewer");
        var blind = new EtcdSettingsStore(viewer, "config/Orders/") { ReportingServices = [] };
        Assert.Equal(EtcdSettingsFailure.Denied, (await Assert.ThrowsAsync<EtcdConfigurationException>(() => blind.GetRolloutAsync(Cancel))).Failure);
        Assert.Equal(0, await CountDenialsAsync());

        var shared = new EtcdSettingsStore(viewer, "config/Staging/") { ReportingServices = ["Orders"] };
        Assert.Equal("no instance of Orders reports this key", Assert.Single(await shared.GetEffectsAsync(["config/Staging/A"], Cancel)).Detail);
        Assert.Contains("read access to 'config-status/'", await RunAsync("viewer", "config status config/Staging/", exitCode: 1));
    }

    [Theory]
    [InlineData("Orders", "config/Orders/", Layers)]
    [InlineData("Billing", "config/Orders@Production/", Layers)]
    [InlineData("Billing", "config/", """["config/","config/Orders/Billing/"]""")]
    [Trait("Category", "CI")]
    public async Task A_false_report_neither_stops_a_change_nor_counts_for_it(string claimed, string prefix, string layers)
    {
        // It never responds, has no private key, and rejects every revision.
        await Connect("Billing").Kv.PutAsync("config-status/Billing/x/1", $$$"""
            {"service":"{{{claimed}}}","instance":"x","layers":{{{layers}}},"revision":1,"rejectedRevision":9999,"reason":"no",
             "rollout":{"provider":"p"},"checks":[],"sealing":{"keys":[],"used":["k"],"mapping":[]}}
            """, null, Cancel);
        var store = new EtcdSettingsStore(_root, prefix);
        string name = prefix == "config/" ? "Orders:Billing:Secret" : "Billing:Secret";

        EtcdRolloutProgress end = await store.RollOutAsync(await PlanAsync(store, Seal("Billing:Secret"), name), "ann", null, OneStage, Cancel);
        EtcdSettingsResult result = await store.ApplyAsync(await PlanAsync(store, Seal("Billing:Secret"), name), "ann", null, Cancel);
        EtcdRollout state = await store.WaitForPropagationAsync(result, Patience, Cancel);

        Assert.Equal((EtcdRolloutPhase.Committed, null), (end.Phase, end.AbortReason));
        Assert.Equal(claimed == "Billing", end.Events.Any(static text => text.Contains("of Billing cannot take part", StringComparison.Ordinal)));
        Assert.Equal((true, 1, claimed == "Billing" ? 1 : 0), (state.IsComplete, state.Total, state.OtherReaders.Count));
        Assert.Equal(claimed == "Billing", (await RunAsync("root", "config status config/Orders/")).Contains("not counted", StringComparison.Ordinal));
    }

    [Theory]
    [InlineData("config/Orders/")]
    [InlineData("config/Orders/Db/")]
    [Trait("Category", "CI")]
    public async Task A_service_that_may_read_anothers_layer_still_rejects_its_candidates(string layer)
    {
        foreach (string prefix in (string[])["config/Orders/", "config@rollout/Orders/"])
            await _root.Auth.GrantPermissionAsync("Billing", EtcdPermissionType.Read, EtcdRange.Prefix(prefix), null, Cancel);
        await StartAsync("Billing", source => source.AddPrefix(layer, EtcdValueFormat.Json));
        var store = new EtcdSettingsStore(_root, "config/Orders/");

        Assert.StartsWith("Billing a rejected", (await store.CheckAsync(await PlanAsync(store, "{", "Db:Limit"), "ann", null, Cancel)).AbortReason);
        Assert.StartsWith("Billing a rejected", (await store.RollOutAsync(await PlanAsync(store, "{", "Db:Limit"), "ann", null, OneStage, Cancel)).AbortReason);
    }

    private static Task<EtcdSettingsPlan> PlanAsync(EtcdSettingsStore store, string value, string name = "Limit") =>
        store.PlanEditAsync(new Dictionary<string, string?> { [name] = value }, Cancel);

    private string Seal(string name) => EtcdSealingKey.Parse(_key.ExportSubjectPublicKeyInfoPem()).Seal(name, "hush");

    private EtcdClient Connect(string user)
    {
        var client = new EtcdClient($"Endpoints={_member.Url};Username={user};Password=pw");
        _owned.Push(client);
        return client;
    }

    private async Task AddUserAsync(string name, IEnumerable<string> read, IEnumerable<string> write)
    {
        await _root.Auth.AddUserAsync(name, "pw", null, Cancel);
        await _root.Auth.AddRoleAsync(name, null, Cancel);
        await _root.Auth.GrantRoleAsync(name, name, null, Cancel);
        await Task.WhenAll(read.Select(prefix => GrantAsync(EtcdPermissionType.Read, prefix)));
        await Task.WhenAll(write.Select(prefix => GrantAsync(EtcdPermissionType.ReadWrite, prefix)));

        Task GrantAsync(EtcdPermissionType type, string prefix) => _root.Auth.GrantPermissionAsync(name, type, EtcdRange.Prefix(prefix), null, Cancel).AsTask();
    }

    private async Task<IConfigurationRoot> StartAsync(string service, Action<EtcdConfigurationSource> select)
    {
        var host = new RegisteredSource(source =>
        {
            select(source);
            source.ConnectionString = $"Endpoints={_member.Url};Username={service};Password=pw";
            (source.ReloadOnChange, source.ReportAs, source.InstanceName) = (true, service, "a");
        });
        _owned.Push(host);
        await UntilAsync(async () => await _root.Kv.CountAsync(EtcdRange.Prefix($"config-status/{service}/"), null, Cancel) > 0);
        return host.Root;
    }

    private async Task<int> CountDenialsAsync()
    {
        // Records are written in order, so all earlier ones precede that of this put.
        string marker = Guid.NewGuid().ToString("N");
        await _root.Kv.PutAsync(marker, "", null, Cancel);
        string log = "";
        await UntilAsync(() => (log = LiveFile.ReadAllText(_folder.File("audit.log"))).Contains(marker, StringComparison.Ordinal));
        return log[..log.IndexOf(marker, StringComparison.Ordinal)].Split('\n')[..^1].Select(static line => JsonNode.Parse(line)!)
            .Count(static record => (string?)record["result"] == "denied" && (string?)record["user"] is "owner" or "viewer");
    }

    private async Task<string> RunAsync(string user, string line, string input = "", int exitCode = 0)
    {
        CommandResult result = await Ctl.RunAsync(
            new EtcdctlCommand(), ["--endpoints", _member.Url, "--command-timeout=1m", "--dial-timeout=1m", $"--user={user}:pw", .. line.Split(' ')], input);
        Assert.True(result.ExitCode == exitCode, $"{line} exited with {result.ExitCode}: {result.Stdout}{result.Stderr}");
        return result.Stdout + result.Stderr;
    }
}
