using System.Net;
using System.Net.Sockets;
using Etcd.Client;
using Etcd.TestKit.Processes;
using Grpc.Core;

namespace Etcd.AppHost.Tests.AppHost;

/// <summary>
/// The AppHost as a user runs it: what it says, what can be typed, members that die, signals, ports in use, data. Where it matters once with the
/// server of this repository and, where it is there, once with the real etcd under the same AppHost.
/// </summary>
[Trait("Category", "CI")]
public sealed class AppHostProcessTests
{
    private const string OurServer = "ours";
    private const string Reference = "real etcd";
    private const string Serves = "healthy|leader";

    public AppHostProcessTests() =>
        Assert.SkipWhen(OperatingSystem.IsWindows(), "Signals are sent with kill.");

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(OurServer)]
    [InlineData(Reference, Traits = ["Category", "Slow"])]
    [Needs("etcd")]
    public async Task Members_are_one_cluster_come_back_when_they_die_and_can_be_stopped_and_started(string server)
    {
        int port = FreePorts.TakeRow(6);
        await using var run = AppHostRun.Start(AppHostRun.NewCluster(), port, Executable(server));
        (string, int)[] members = Enumerable.Range(0, 3).Select(i => ($"etcd-{i}", port + (2 * i))).ToArray();

        await run.LineAsync(line => line.StartsWith("Login to the dashboard at http://localhost:", StringComparison.Ordinal) && line.Contains("/login?t=", StringComparison.Ordinal));
        await run.LineAsync(line => line.StartsWith("'help' lists", StringComparison.Ordinal));
        Assert.Single(run.Output, line => line.EndsWith("  leader", StringComparison.Ordinal));
        Assert.Equal(2, run.Output.Count(line => line.EndsWith("  healthy", StringComparison.Ordinal)));

        Signals.Send(MemberId(run, server, "etcd-1"), Signal.Kill);
        await run.LineAsync(line => line.Contains("etcd-1 exited with code", StringComparison.Ordinal) && line.Contains("restarting it in 0.1 s", StringComparison.Ordinal));
        await run.MemberAsync(members[1], Serves);

        await run.TypeAsync("stop etcd-2");
        await run.LineAsync(line => line.StartsWith("etcd-2 ", StringComparison.Ordinal) && line.EndsWith("  stopped", StringComparison.Ordinal));
        await run.TypeAsync("start 2");
        await run.MemberAsync(members[2], Serves);
        await run.TypeAsync("explode");
        await run.LineAsync(line => line.StartsWith("Unknown command 'explode'.", StringComparison.Ordinal));
        await run.TypeAsync("stop etcd-7");
        await run.LineAsync(line => line == "Unknown name 'etcd-7'. Known names: etcd-0, etcd-1, etcd-2.");

        run.Send(Signal.Interrupt);
        Assert.Equal(0, await run.ExitCodeAsync());
        await run.NobodyIsLeftAsync();
        Assert.Single(run.Output, line => line.Contains("restarting it", StringComparison.Ordinal));
    }

    [Theory]
    [Trait("Category", "Slow")]
    [InlineData(OurServer)]
    [InlineData(Reference)]
    [Needs("etcd")]
    public async Task Removed_member_is_not_restarted(string server)
    {
        int port = FreePorts.TakeRow(6);
        await using var run = AppHostRun.Start(AppHostRun.NewCluster(), port, Executable(server));
        await run.LineAsync(line => line.StartsWith("'help' lists", StringComparison.Ordinal));

        await using (var client = new EtcdClient($"http://localhost:{port}"))
        {
            ulong removed = (await client.Cluster.ListMembersAsync(cancellationToken: Cancel)).Single(m => m.Name == "etcd-1").Id;
            // etcd 3.5 panics on a status request between its removal and its exit. The AppHost's own requests rarely hit that moment.
            Task polling = Assert.ThrowsAnyAsync<EtcdException>(async () =>
            {
                while (true)
                    await client.Maintenance.GetStatusAsync($"http://localhost:{port + 2}", cancellationToken: Cancel);
            });

            // Strict reconfiguration wants members that have been connected for five seconds.
            await UntilAsync(async () =>
            {
                try
                {
                    await client.Cluster.RemoveMemberAsync(removed, cancellationToken: Cancel);
                    return true;
                }
                catch (EtcdException e) when (e.Code is StatusCode.Unavailable or StatusCode.NotFound)
                {
                    // One that had no answer may have been carried out.
                    return e.Code == StatusCode.NotFound;
                }
            }, "the removal of etcd-1");
            await polling.WaitAsync(Patience, Cancel);
        }

        static bool IsSaid(string line) => line.Contains("etcd-1 was removed from the cluster.", StringComparison.Ordinal);
        await run.LineAsync(IsSaid);
        await run.MemberAsync(("etcd-1", port + 2), "removed");

        // It may be started by hand, and is told the same again.
        await run.TypeAsync("start etcd-1");
        await run.LineAsync(IsSaid, times: 2);
        Assert.DoesNotContain(run.Output, line => line.Contains("restarting it", StringComparison.Ordinal));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Data_persists_across_runs_and_growth_rejects_shrinking_and_can_be_deleted()
    {
        string cluster = AppHostRun.NewCluster();
        int port = FreePorts.TakeRow(6);
        await using var client = new EtcdClient($"http://localhost:{port}");

        await RunAsync(async () => await client.Kv.PutAsync("a", "1", cancellationToken: Cancel));
        await RunAsync(async () => Assert.NotNull(await client.Kv.GetAsync("a", cancellationToken: Cancel)), "--members", "3");
        var refused = AppHostRun.Start(cluster, port, ["--members", "1"]);
        Assert.Equal(1, await refused.ExitCodeAsync());
        await refused.LineAsync(line => line.Contains("belongs to 3 members and cannot be started with 1 member", StringComparison.Ordinal));
        await RunAsync(async () => Assert.Null(await client.Kv.GetAsync("a", cancellationToken: Cancel)), "--fresh");
        Directory.Delete(AppHostRun.DataOf(cluster), recursive: true);

        async Task RunAsync(Func<Task> use, params string[] arguments)
        {
            var run = AppHostRun.Start(cluster, port, ["--members", "1", .. arguments]);
            await run.LineAsync(line => line.StartsWith("'help' lists", StringComparison.Ordinal));
            await use();
            run.Send(Signal.Terminate);
            Assert.Equal(0, await run.ExitCodeAsync());
        }
    }

    [Fact]
    public async Task Port_in_use_is_reported_and_nothing_starts()
    {
        int port = FreePorts.TakeRow(2);
        using var taken = new TcpListener(IPAddress.Loopback, port + 1);
        taken.Start();
        string cluster = AppHostRun.NewCluster();
        await using var run = AppHostRun.Start(cluster, port, "--members", "1");

        Assert.Equal(1, await run.ExitCodeAsync());

        await run.LineAsync(line => line == $"Port {port + 1}, which etcd-0 needs for peers, is in use.");
        await run.LineAsync(line => line.Contains("--port-base", StringComparison.Ordinal));
        Assert.False(Directory.Exists(AppHostRun.DataOf(cluster)));
    }

    /// <summary>Two at once, with a dashboard each.</summary>
    [Fact]
    [Trait("Category", "Slow")]
    public async Task Clusters_run_side_by_side_and_leave_no_orphan_processes()
    {
        await using var first = AppHostRun.StartWithSamples(AppHostRun.NewCluster(), FreePorts.TakeRow(2), "--members", "1");
        await using var second = AppHostRun.StartWithSamples(AppHostRun.NewCluster(), FreePorts.TakeRow(2), "--members", "1");
        foreach (AppHostRun run in new[] { first, second })
        {
            await run.LineAsync(line => line.StartsWith("'help' lists", StringComparison.Ordinal));
            // It is the AppHost's environment by which all are found.
            Assert.NotEqual(0, run.ProcessId("Etcd.Server"));
            Assert.NotEqual(0, run.ProcessId("Shop"));
            Assert.NotEqual(0, run.ProcessId("Aspire.Dashboard"));
        }

        first.Send(Signal.Kill);
        await first.NobodyIsLeftAsync();
        second.Send(Signal.Terminate);
        Assert.Equal(0, await second.ExitCodeAsync());
        await second.NobodyIsLeftAsync();
    }

    private static string[] Executable(string server) => server == OurServer ? [] : [$"Etcd:Executable={RealEtcd.Server}"];

    private static int MemberId(AppHostRun run, string server, string name) =>
        run.ProcessId(server == OurServer ? "Etcd.Server" : Path.GetFileName(RealEtcd.Server), $"--name\0{name}\0");
}
