using System.Diagnostics;
using Aspire.Hosting.Run;
using Aspire.Hosting.Testing;
using Etcd.Client;
using Etcd.Configuration;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.AppHost.Tests.Clusters;

/// <summary>
/// Another server takes a member's ports after the AppHost chose them, on the real orchestrator. It has the member's name, URLs and token,
/// and therefore its IDs, as the member of another AppHost would.
/// </summary>
[Trait("Category", "Slow")]
public sealed class TakenPortTests : IAsyncLifetime
{
    private readonly TempFolder _folder = new();
    private readonly int _port = FreePorts.TakeRow(2);
    private readonly CancellationTokenSource _limit = new(2 * Patience);
    private readonly FakeLogCollector _log = new();
    private ServerProcess _other = null!;
    private DistributedApplication _application = null!;

    private string Url => $"http://localhost:{_port}";

    public async ValueTask InitializeAsync()
    {
        string peer = $"http://localhost:{_port + 1}";
        _other = ServerProcess.Create(
            ServerProgram.Ours,
            "--name=etcd-0", $"--initial-cluster=etcd-0={peer}", "--initial-cluster-token=etcd",
            $"--listen-client-urls={Url}", $"--advertise-client-urls={Url}",
            $"--listen-peer-urls={peer}", $"--initial-advertise-peer-urls={peer}");
        IDistributedApplicationTestingBuilder builder = RunningClusters.CreateBuilder();
        builder.Services.AddSingleton(_log.Factory.CreateLogger<MemberSupervisor>());
        EtcdClusterResource cluster = builder.AddEtcd("etcd", _port).WithMemberArgs("--max-txn-ops=1000")
            .WithSettings(_folder.Write("seed.env", "COLOR=blue\n")).Resource;
        var takePorts = new Lazy<Task>(() => _other.StartAsync("ready to serve client requests", _limit.Token));
        builder.Eventing.Subscribe<BeforeResourceStartedEvent>(cluster.Members[0], (_, _) => takePorts.Value);
        _application = await builder.BuildAsync(_limit.Token);
        await _application.StartAsync(_limit.Token);
        await takePorts.Value;
    }

    public async ValueTask DisposeAsync()
    {
        await _other.DisposeAsync();
        await _application.StopAsync(CancellationToken.None);
        await _application.DisposeAsync();
        _limit.Dispose();
        _folder.Dispose();
    }

    [Fact]
    public async Task The_cluster_is_neither_healthy_nor_seeded_until_the_other_server_stops()
    {
        await using var client = new EtcdClient(Url);
        var settings = new EtcdSettingsStore(client, "config/");

        ResourceEvent first = await _application.ResourceNotifications.WaitForResourceAsync(
            "etcd", static e => e.Snapshot.HealthReports.Any(static r => r.Status is not null), _limit.Token);

        Assert.Empty(await settings.ExportAsync(_limit.Token));
        HealthReportSnapshot health = Assert.Single(first.Snapshot.HealthReports);
        Assert.Equal(HealthStatus.Unhealthy, health.Status);
        Assert.StartsWith($"etcd-0 cannot use port {_port}: another etcd server", health.Description, StringComparison.Ordinal);
        foreach (string command in new[] { "compact", "add-member" })
        {
            ExecuteCommandResult result = await _application.ResourceCommands.ExecuteCommandAsync("etcd", command, _limit.Token);
            Assert.Equal((false, health.Description), (result.Success, result.Message));
        }

        await _other.KillAsync(_limit.Token);
        await _application.ResourceNotifications.WaitForResourceHealthyAsync("etcd", _limit.Token);

        Assert.Equal(["COLOR"], (await settings.ExportAsync(_limit.Token)).Keys);
    }

    [Fact]
    public async Task The_restart_warning_has_the_fatal_error_of_that_run_only()
    {
        Assert.Matches(@"failed to start etcd server: listen tcp \S+ bind: address already in use$", await WarningAsync(0));

        await _other.KillAsync(_limit.Token);
        ResourceEvent member = await _application.ResourceNotifications.WaitForResourceHealthyAsync(
            "etcd-0", WaitBehavior.WaitOnResourceUnavailable, _limit.Token);
        int earlier = _log.Count;
        using var process = Process.GetProcessById(MemberProcess.IdOf(member.Snapshot)!.Value);
        process.Kill();

        Assert.EndsWith(" s.", await WarningAsync(earlier), StringComparison.Ordinal);
    }

    private async Task<string> WarningAsync(int index)
    {
        await UntilAsync(() => _log.Count > index);
        return _log.Messages.ElementAt(index);
    }
}
