using System.Net;

namespace Etcd.Cluster.Tests.Network;

/// <summary>Goal: a restarted member is not taken for a copy of itself. Method: processes, and a proxy at the leader's peer URL.</summary>
[Collection(ClusterQueues.Restarts)]
public sealed class SlowLinkTests
{
    [Fact]
    public async Task A_restarted_leader_is_accepted_by_a_follower_that_still_receives_its_old_streams()
    {
        await using var cluster = new DiagnosedCluster(3);
        DiagnosedMember leader = cluster[0];
        await using var proxy = new TricklingProxy(IPEndPoint.Parse(leader.Addresses.Peer));
        foreach (DiagnosedMember member in cluster.Members)
            member.Flags = [member.Flags[0].Replace(leader.Addresses.PeerUrl, proxy.Url, StringComparison.Ordinal)];

        leader.Flags = [.. leader.Flags, $"--initial-advertise-peer-urls={proxy.Url}"];
        await cluster.StartAsync();
        string[] ids =
        [
            .. from line in (await cluster.RunAsync("member", "list")).Split('\n', StringSplitOptions.RemoveEmptyEntries)
               let fields = line.Split(", ")
               orderby fields[2]
               select fields[0].Trim(),
        ];
        await cluster.RunAsync("move-leader", ids[0]);
        cluster.Ask(0);

        // Both streams to the follower get a backlog that outlasts the test's patience.
        TricklingProxy.Link[] streams = [];
        await UntilAsync(() => (streams = [.. proxy.Links.Where(l => l.Request.Contains($"/{ids[1]} HTTP", StringComparison.Ordinal))]).Length == 2);
        Array.ForEach(streams, static stream => stream.IsSlow = true);
        await cluster.RunAsync("put", "large", new string('v', 10_000));
        await UntilAsync(() => streams.All(static stream => stream.Backlog * TricklingProxy.TimePerByte > Patience));

        // Without the third member, a write needs that follower.
        await cluster[2].DisposeAsync();
        await leader.LaunchAsync();

        await leader.Process.WaitUntilAsync(
            "a write", async () => (await cluster.TryAsync("5s", "put", "k", "v")).ExitCode == 0, TestContext.Current.CancellationToken);
        Assert.All(streams, static stream => Assert.NotEqual(0, stream.Backlog));
    }
}
