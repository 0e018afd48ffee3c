using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Stress.Tests.Failover;

/// <summary>
/// Goal: after a network outage, etcd's members receive our member's streams again. Method: each member has a network namespace, in which nftables
/// drops packets. Afterwards, it keeps blocking the two slow ways to recover, so that the test needs no time limit: single requests in place of a
/// stream, and etcd's TCP keepalive, which notices a dead stream after 30 seconds.
/// </summary>
[Collection(SerialCollection.Name)]
[Trait("Category", "Slow")]
[Needs("etcd", "ip", "nft")]
public sealed class MixedOutageTests
{
    // "POST /raft ", after a TCP header with timestamps.
    private const string SingleRequest = "@th,256,88 0x504f5354202f7261667420";

    public enum Direction
    {
        Both,
        FromOurs,
        ToOurs,
    }

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(2.5, Direction.Both, false)]
    [InlineData(2.5, Direction.FromOurs, true)]
    [InlineData(2.5, Direction.ToOurs, false)]
    [InlineData(15, Direction.Both, true)]
    [InlineData(15, Direction.FromOurs, false)]
    [InlineData(15, Direction.ToOurs, true)]
    public async Task Streams_to_etcd_work_again_after_an_outage(double seconds, Direction direction, bool oursLeads)
    {
        await MemberNetwork.RequireAsync(Token);
        await using MemberNetwork network = await MemberNetwork.CreateAsync(3, Token);
        await using var cluster = ServerCluster.Create(ServerProgram.Real, network.Places, "--unsafe-no-fsync");
        (ClusterMember ours, ClusterMember[] others) = (cluster.Members[0], [.. cluster.Members.Skip(1)]);
        (ours.Program, ours.Flags) = (ServerProgram.Ours, [.. ours.Flags, "--claimed-version=3.5"]);
        string address = ours.Addresses.Peer.Split(':')[0];
        await cluster.StartAsync(Token);
        await cluster.MakeLeaderAsync(oursLeads ? ours : others[0], Token);
        await Load.PutAsync(cluster, "before", 100, Token);

        await using (new SdkWriters(cluster))
        {
            await DropAsync(direction == Direction.FromOurs ? [] : [ours], "iifname peers");
            await DropAsync(direction == Direction.ToOurs ? [] : others, $"ip saddr {address}");
            await Task.Delay(TimeSpan.FromSeconds(seconds), Token);
            await NftAsync(others, WithoutSlowRecovery(address, allowsRetransmission: seconds < 5));
            await NftAsync(cluster.Members, "add table inet outage; delete table inet outage");
        }

        await Load.PutAsync(cluster, "following", 10, Token, [ours]).WaitAsync(Patience, Token);
        await cluster.MakeLeaderAsync(ours, Token).WaitAsync(Patience, Token);
        await Task.WhenAll(others.Select(other => Load.PutAsync(cluster, other.Name, 10, Token, [other]))).WaitAsync(Patience, Token);
        await MemberContents.RequireEqualAsync(cluster, Token);
    }

    /// <summary>
    /// Returns the rules for a member of etcd. A connection to our member is blocked until our member sends on it. After a long outage, TCP has
    /// backed off too far, so only a reset or a new connection counts.
    /// </summary>
    private static string WithoutSlowRecovery(string ours, bool allowsRetransmission) => $$"""
        add table inet after
        add set inet after open { type inet_service; flags dynamic; }
        add chain inet after in { type filter hook input priority 1; }
        add chain inet after out { type filter hook output priority 1; }
        add rule inet after in ip saddr {{ours}} tcp dport 2380 {{SingleRequest}} reject with tcp reset
        add rule inet after in ip saddr {{ours}} tcp sport 2380 {{(allowsRetransmission ? "" : "tcp flags & (syn | rst) != 0")}} add @open { tcp dport }
        add rule inet after in ip saddr {{ours}} tcp sport 2380 tcp dport != @open drop
        add rule inet after out ip daddr {{ours}} tcp dport 2380 tcp flags & syn == 0 tcp sport != @open drop
        """;

    // On arrival, because the sender's TCP stack would be told of a local drop.
    private static Task DropAsync(IEnumerable<ClusterMember> receivers, string match) => NftAsync(receivers, $$"""
        add table inet outage
        add chain inet outage in { type filter hook input priority 0; }
        add rule inet outage in {{match}} drop
        """);

    private static Task NftAsync(IEnumerable<ClusterMember> members, string commands) => Task.WhenAll(members.Select(async member =>
    {
        CommandResult result = await CapturedProcess.RunAsync(
            "ip", ["netns", "exec", member.Addresses.Network!, "nft", "-f", "-"], input: commands + "\n", cancellation: Token);
        Assert.True(result.ExitCode == 0, result.ToString());
    }));
}
