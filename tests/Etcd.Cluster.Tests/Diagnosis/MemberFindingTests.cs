using Etcd.Client;
using Etcd.TestKit.Network;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Cluster.Tests.Diagnosis;

/// <summary>Goal: diagnose finds members that do not take part, and its advice brings them back. Method: processes.</summary>
[Collection(ClusterQueues.Recoveries)]
public sealed class MemberFindingTests
{
    private const string Lenient = "--strict-reconfig-check=false";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Members_fail_until_the_quorum_is_lost_and_the_survivor_continues_alone()
    {
        await using var cluster = new DiagnosedCluster(3);
        Report healthy = await cluster.StartAsync();
        Assert.Equal(1, healthy.FailureTolerance);

        await cluster[2].DisposeAsync();
        Report oneDown = await cluster.UntilAsync("member-down", "no-failure-tolerance");
        Assert.Equal((1, 0, "etcd-2 is down or cut off."), (oneDown.ExitCode, oneDown.FailureTolerance, oneDown.Summary("member-down")));

        await cluster[1].DisposeAsync();
        Assert.Matches("Not connected: etcd-[12], etcd-[12]", (await cluster.UntilAsync("no-quorum")).Summary("no-quorum"));
        await cluster[1].LaunchAsync();
        await cluster[2].LaunchAsync();
        await cluster.UntilHealthyAsync();

        await Task.WhenAll(cluster.Members.Select(static m => m.DisposeAsync().AsTask()));
        Assert.Equal(2, (await cluster.UntilAsync("endpoint-unreachable")).ExitCode);
        await cluster[0].LaunchAsync("--force-new-cluster");
        cluster.Ask(0);
        await cluster.UntilHealthyAsync();
    }

    [Fact]
    public async Task Members_that_are_gone_after_scaling_down_are_removed_with_one_command()
    {
        await using var cluster = new DiagnosedCluster(5);
        await cluster.StartAsync();
        await cluster[3].DisposeAsync();
        await cluster[4].DisposeAsync();
        cluster.Ask(0);

        Report report = await cluster.UntilAsync("a shrink", static r => r.Codes is ["member-down", "no-failure-tolerance"]
            && r.Commands("member-down")[0].Contains("shrink", StringComparison.Ordinal));
        Assert.Equal("etcdctl member shrink --keep etcd-0,etcd-1,etcd-2", report.Commands("member-down")[0].Replace("'", "", StringComparison.Ordinal));
        await cluster.FollowAsync(report.Commands("member-down")[0]);

        Assert.Equal(1, (await cluster.UntilHealthyAsync()).FailureTolerance);
    }

    [Fact]
    public async Task A_cluster_of_two_grows_by_a_learner()
    {
        await using var cluster = new DiagnosedCluster(3, Lenient);
        await cluster.StartAsync();
        await cluster[2].WipeAsync();
        cluster.Ask(0);
        await cluster.FollowAsync((await cluster.UntilAsync("member-down", "no-failure-tolerance")).Commands("member-down"));
        Assert.StartsWith("Add a third voter", (await cluster.UntilAsync("no-failure-tolerance")).Advice("no-failure-tolerance"), StringComparison.Ordinal);

        await cluster.AnnounceAsync(cluster[2], "--learner");
        await cluster.UntilAsync("a member that has never started", static r => r.Codes is ["member-down", "no-failure-tolerance"]
            && r.Summary("member-down").Contains("has never started", StringComparison.Ordinal));
        await cluster[2].LaunchAsync();
        cluster.Ask(2);
        Report atLearner = await cluster.UntilAsync("learner", "no-failure-tolerance");
        cluster.Ask(0);
        Assert.Equal(atLearner.Commands("learner"), (await cluster.UntilAsync("learner", "no-failure-tolerance")).Commands("learner"));
        await cluster.FollowAsync(atLearner.Commands("learner"));

        Assert.Equal(1, (await cluster.UntilHealthyAsync()).FailureTolerance);
    }

    [Fact]
    public async Task A_process_that_waits_was_removed_or_has_another_history_is_not_taken_for_a_member()
    {
        await using var cluster = new DiagnosedCluster(3, "--auto-bootstrap", "--join-secret=hush-hush-hush-hush", "--wait-cluster-ready-timeout=100ms", Lenient);
        foreach (DiagnosedMember member in cluster.Members)
        {
            string[] urls = [member.Flags[0], $"--listen-peer-urls={member.Addresses.PeerUrl}", $"--initial-advertise-peer-urls={member.Addresses.PeerUrl}"];
            member.Flags = [.. member.Flags, .. urls.Select(static flag => flag.Replace("http:", "https:", StringComparison.Ordinal))];
        }

        await cluster[2].LaunchAsync();
        cluster.Ask(2);
        Assert.Equal(["etcd recover"], (await cluster.UntilAsync("member-waiting")).Commands("member-waiting"));
        await cluster[0].LaunchAsync();
        await cluster[1].LaunchAsync();
        cluster.Endpoints = null;
        await cluster.UntilHealthyAsync();

        await cluster[2].DisposeAsync();
        Deployment.Copy(cluster[2].Volume, cluster[2].Volume + ".saved");
        await ReplaceAsync();
        await cluster[2].DisposeAsync();
        Deployment.Copy(cluster[2].Volume + ".saved", cluster[2].Volume);
        await cluster[2].LaunchAsync();
        Report removed = await cluster.UntilAsync("member-removed", "no-failure-tolerance");
        Assert.Contains("delete its volume", removed.Advice("member-removed"), StringComparison.Ordinal);
        await RequireRecoveryAdviceAsync("member-removed");
        await ReplaceAsync();

        // Two members are rolled back, and go on without the third one's last write.
        await Task.WhenAll(cluster.Members.Select(static m => m.DisposeAsync().AsTask()));
        Array.ForEach([0, 1], i => Deployment.Copy(cluster[i].Volume, cluster[i].Volume + ".saved"));
        await cluster.LaunchAsync();
        cluster.Ask(2);
        await PutAsync("late");
        await Task.WhenAll(cluster.Members.Select(static m => m.DisposeAsync().AsTask()));
        Array.ForEach([0, 1], i => Deployment.Copy(cluster[i].Volume + ".saved", cluster[i].Volume));
        await Task.WhenAll(cluster[0].LaunchAsync(), cluster[1].LaunchAsync());
        cluster.Ask(0);
        await PutAsync("other");
        await cluster[2].LaunchAsync();
        Assert.Empty((await cluster.UntilAsync("no-failure-tolerance", "wrong-history")).Commands("wrong-history"));
        await RequireRecoveryAdviceAsync("wrong-history");
        await ReplaceAsync();

        // Asked alone, the idle member may have the last copy.
        async Task RequireRecoveryAdviceAsync(string code)
        {
            cluster.Ask(2);
            Report report = await cluster.UntilAsync(code);
            Assert.Equal("etcd recover", report.Commands(code)[0]);
            Assert.DoesNotContain("delete", report.Advice(code), StringComparison.OrdinalIgnoreCase);
            cluster.Endpoints = null;
        }

        async Task ReplaceAsync()
        {
            await cluster[2].WipeAsync();
            await cluster[2].LaunchAsync();
            await cluster.UntilHealthyAsync();
        }

        async Task PutAsync(string key)
        {
            for (int i = 0; i < 10; i++)
                await cluster.RunAsync("put", key, "v");
        }
    }

    [Fact]
    [Needs("ip")]
    public async Task Diagnose_distinguishes_a_partition_from_a_missing_route()
    {
        await MemberNetwork.RequireAsync(Cancel);
        await using MemberNetwork network = await MemberNetwork.CreateAsync(3, Cancel);
        await using var cluster = new DiagnosedCluster(network.Places);
        await cluster.StartAsync();

        await network.CutAsync(2, Cancel);
        Assert.StartsWith("etcd-2 ", (await cluster.UntilAsync("member-cut-off", "no-failure-tolerance")).Summary("member-cut-off"), StringComparison.Ordinal);
        await network.HealAsync(2, Cancel);
        await cluster.UntilHealthyAsync();

        // If one of the two leads, the other is cut off instead.
        await RouteAsync("add");
        string id = (await cluster.RunAsync("member", "list")).Split('\n').Single(static line => line.Contains("etcd-0", StringComparison.Ordinal)).Split(',')[0];
        await using (new RepeatedCallLoad(1, TimeSpan.FromMilliseconds(500), _ => cluster.TryAsync("5s", "move-leader", id)))
            Assert.Matches("^etcd-[12] and etcd-[12] ", (await cluster.UntilAsync("members-disconnected")).Summary("members-disconnected"));

        await cluster[1].Process.WaitForLineAsync("peer became inactive", Cancel);
        await RouteAsync("del");
        await cluster.UntilHealthyAsync();

        async Task RouteAsync(string change)
        {
            string[] words = ["-n", cluster[1].Addresses.Network!, "route", change, "blackhole", cluster[2].Addresses.Peer.Split(':')[0]];
            Assert.Equal(0, (await CapturedProcess.RunAsync("ip", words, cancellation: Cancel)).ExitCode);
        }
    }

    [Fact]
    public async Task Load_and_leader_changes_produce_no_findings()
    {
        await using var cluster = new DiagnosedCluster(3, "--auto-compaction-retention=1");
        Array.ForEach([.. cluster.Members], m => m.Flags = [.. m.Flags, $"--archive={cluster.Folder.File("archive")}"]);
        await cluster.StartAsync();
        await using EtcdClient client = cluster.Connect();
        await using var load = new RepeatedCallLoad(16, TimeSpan.FromMilliseconds(5), async stop => await client.Kv.PutAsync("k", "v", cancellationToken: stop));
        await using var compactions = new RepeatedCallLoad(1, TimeSpan.FromMilliseconds(20), async stop =>
            await client.Kv.CompactAsync((await client.Kv.PutAsync("k", "v", cancellationToken: stop)).Revision, cancellationToken: stop));

        foreach (string member in (await cluster.RunAsync("member", "list")).Split('\n', StringSplitOptions.RemoveEmptyEntries))
        {
            await cluster.RunAsync("move-leader", member.Split(',')[0]);
            Report report = await cluster.DiagnoseAsync();
            Assert.True(report.ExitCode == 0, report.ToString());
        }
    }

    [Fact]
    public async Task Without_metrics_an_unreachable_member_is_not_taken_for_dead()
    {
        await using var cluster = new DiagnosedCluster(3, $"--advertise-client-urls=http://127.0.0.1:{FreePorts.Take()}");
        await cluster.StartAsync();
        await cluster[0].LaunchAsync($"--listen-client-http-urls=http://127.0.0.1:{FreePorts.Take()}");
        cluster.Ask(0);

        await cluster.UntilAsync("only unreachable endpoints", static r => r.Codes.Distinct().SequenceEqual(["endpoint-unreachable"]) && r.Gaps.Any(
            static gap => gap.Contains("may be down", StringComparison.Ordinal)));
    }

    [Fact]
    public async Task Diagnose_relies_on_peer_reports_behind_a_port_forward()
    {
        await using var cluster = new DiagnosedCluster(3, $"--advertise-client-urls=http://127.0.0.1:{FreePorts.Take()}");
        await cluster.StartAsync();
        await using var forward = FaultProxy.Start(cluster[0].Url);
        cluster.Endpoints = [forward.Url];

        Report report = await cluster.UntilHealthyAsync();
        Assert.Equal((1, 2), (report.FailureTolerance, report.Gaps.Count(static gap => gap.Contains("cannot be reached from here", StringComparison.Ordinal))));

        await cluster[2].DisposeAsync();
        await cluster.UntilAsync("member-down", "no-failure-tolerance");
    }
}
