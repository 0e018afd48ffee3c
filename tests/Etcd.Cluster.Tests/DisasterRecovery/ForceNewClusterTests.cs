using System.Globalization;
using System.Text.RegularExpressions;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Cluster.Tests.DisasterRecovery;

/// <summary>
/// Goal: from the data of one member that is left, --force-new-cluster makes a cluster that has all that was acknowledged and no
/// member but that one, and that can grow again (etcd 3.6.11: its learners stayed). Method: processes, and the real etcdctl.
/// </summary>
[Collection(ClusterQueues.Restarts)]
public sealed class ForceNewClusterTests
{
    private const int Keys = 200;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Needs("etcd")]
    public async Task Survivor_of_a_cluster_with_a_learner_continues_alone_and_accepts_new_members()
    {
        IReadOnlyList<MemberAddresses> places = MemberAddresses.OnLoopback(5);
        await using var cluster = ServerCluster.Create(ServerProgram.Tested, [.. places.Take(3)], "--unsafe-no-fsync", "--strict-reconfig-check=false");
        await cluster.StartAsync(Token);
        await cluster.AddMemberAsync(cluster.Members[0], places[3].PeerUrl, isLearner: true, Token);
        await cluster.Add(places[3]).StartAsync(Token);
        ClusterMember left = (await cluster.WaitForLeaderAsync(Token)) == cluster.Members[0] ? cluster.Members[1] : cluster.Members[0];
        await Load.PutAsync(cluster, "k", Keys, Token, [left]);
        ulong id = left.Id;
        await Task.WhenAll(cluster.Members.Select(m => m.KillAsync(Token)));

        IReadOnlyList<string> usual = left.Flags;
        left.Flags = [.. usual, "--force-new-cluster"];
        await left.StartAsync(Token);
        await left.Process.WaitForLineAsync("forcing restart member", Token);
        MemberListResponse members = await ListAsync(left);
        Assert.Equal([id], members.Members.Select(m => m.ID));
        await Load.RequireAsync(left, "k", Keys, Token);
        Assert.Equal("OK\n", await CtlAsync(left, "put", "alone", "yes"));

        // As an operator goes on: without the flag, and with a new member.
        await left.TerminateAsync(Token);
        left.Flags = usual;
        await left.StartAsync(Token);
        await CtlAsync(left, "member", "add", places[4].Name, $"--peer-urls={places[4].PeerUrl}");
        ClusterMember fresh = cluster.Add(places[4]);
        fresh.InitialCluster = $"{left.Name}={left.Addresses.PeerUrl},{places[4].Name}={places[4].PeerUrl}";
        await fresh.StartAsync(Token);
        Assert.Equal("OK\n", await CtlAsync(fresh, "put", "together", "yes"));
        await cluster.WaitUntilLevelAsync(Token);
        await Load.RequireAsync(fresh, "k", Keys, Token);
        Assert.Equal("alone\nyes\n", await CtlAsync(fresh, "get", "alone"));
        Assert.Equal(2, (await ListAsync(fresh)).Members.Count);
    }

    [Fact]
    public async Task The_flag_is_refused_while_the_other_members_serve()
    {
        await using var cluster = ServerCluster.Create(ServerProgram.Tested, [.. MemberAddresses.OnLoopback(3)], "--unsafe-no-fsync");
        await cluster.StartAsync(Token);
        ClusterMember forced = await cluster.WaitForLeaderAsync(Token);
        await Load.PutAsync(cluster, "k", Keys, Token, [forced]);
        await forced.KillAsync(Token);

        forced.Flags = [.. forced.Flags, "--force-new-cluster"];
        await forced.StartAsync(Token);

        await forced.Process.WaitForLineAsync("refused --force-new-cluster", Token);
        Assert.Equal(3, (await ListAsync(forced)).Members.Count);
        await Load.RequireAsync(forced, "k", Keys, Token);
    }

    /// <summary>docs/recover.md says which one to keep.</summary>
    [Fact]
    public async Task Survivor_with_the_newer_log_has_every_acknowledged_write()
    {
        await using var cluster = ServerCluster.Create(ServerProgram.Tested, [.. MemberAddresses.OnLoopback(5)], "--unsafe-no-fsync");
        await cluster.StartAsync(Token);
        await cluster.WaitForLeaderAsync(Token);
        (ClusterMember older, ClusterMember newer) = (cluster.Members[3], cluster.Members[4]);
        await older.KillAsync(Token);
        await Load.PutAsync(cluster, "k", Keys, Token, [newer]);
        await Task.WhenAll(cluster.Members.Where(m => m != older).Select(m => m.KillAsync(Token)));

        ClusterMember kept = (await EndOfLogAsync(older)).CompareTo(await EndOfLogAsync(newer)) > 0 ? older : newer;
        Assert.Same(newer, kept);
        kept.Flags = [.. kept.Flags, "--force-new-cluster"];
        await kept.StartAsync(Token);
        await Load.RequireAsync(kept, "k", Keys, Token);
    }

    private static async Task<(int Term, int Index)> EndOfLogAsync(ClusterMember member)
    {
        CommandResult result = await CtlProgram.Own.RunUtlAsync(["verify", "--data-dir", member.DataFolder], Token);
        Match end = Regex.Match(result.Stdout, "up to index ([0-9]+) of term ([0-9]+)");
        Assert.True(end.Success, result.ToString());
        return (int.Parse(end.Groups[2].ValueSpan, CultureInfo.InvariantCulture), int.Parse(end.Groups[1].ValueSpan, CultureInfo.InvariantCulture));
    }

    private static async Task<MemberListResponse> ListAsync(ClusterMember member) =>
        await new Protocol.Etcdserverpb.Cluster.ClusterClient(member.Channel).MemberListAsync(new MemberListRequest { Linearizable = true }, cancellationToken: Token);

    private static async Task<string> CtlAsync(ClusterMember member, params string[] command)
    {
        CommandResult result = await EtcdCtl.RunAsync(member.Addresses.Client, command, Token);
        Assert.True(result.ExitCode == 0, result.ToString());
        return result.Stdout;
    }
}
