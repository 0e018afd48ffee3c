using Etcd.Client;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Network;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;

namespace Etcd.Interop.Tests.MixedClusters;

/// <summary>
/// Goal: etcd's Go client keeps 200 leases through one of our members, with 50 ms between the members. Method: etcd's grpc-proxy renews
/// all of its callers' leases with that client, over one stream.
/// </summary>
[Collection(ClusterQueues.Main)]
[Needs("etcd")]
[Trait("Category", "Slow")]
public sealed class DistantLeaseTests
{
    private const int Leases = 200;

    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(10);

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(false, false)]
    [InlineData(false, true)]
    [InlineData(true, false)]
    [InlineData(true, true)]
    public async Task Go_client_keeps_its_leases(bool isMixed, bool asksLeader)
    {
        IReadOnlyList<MemberAddresses> places = MemberAddresses.OnLoopback(3);
        await using FaultProxy first = Far(places[0]), second = Far(places[1]), third = Far(places[2]);
        await using var cluster = ServerCluster.Create(ServerProgram.Ours, places);
        string[] peerUrls = [first.Url, second.Url, third.Url];
        foreach ((int i, ClusterMember member) in cluster.Members.Index())
        {
            member.Program = isMixed && i > 0 ? ServerProgram.Real : ServerProgram.Ours;
            member.InitialCluster = string.Join(',', places.Zip(peerUrls, static (place, url) => $"{place.Name}={url}"));
            member.Flags = ["--unsafe-no-fsync", $"--initial-advertise-peer-urls={peerUrls[i]}", .. isMixed && i == 0 ? ["--claimed-version=3.5"] : Array.Empty<string>()];
        }

        await cluster.StartAsync(Token);
        await cluster.MakeLeaderAsync(cluster.Members[asksLeader ? 0 : 1], Token);
        string address = $"http://127.0.0.1:{FreePorts.Take()}";
        using var folder = new TempFolder();
        await using CapturedProcess proxy = RealProxy.Launch(address, places[0].ClientUrl, folder.Path);
        await proxy.WaitForLineAsync(RealProxy.Started, Token);
        await using var client = new EtcdClient(address);
        EtcdSession[] sessions = await Task.WhenAll(Enumerable.Range(0, Leases).Select(_ => client.Leases.CreateSessionAsync(TimeToLive, Token).AsTask()));

        // A lease that nobody renews shows that more than the others' TTL has passed.
        await client.PutWithTtlAsync("clock", "", 2 * TimeToLive, null, Token);
        await cluster.WaitUntilAsync("twice the TTL", async () => await client.Kv.GetAsync("clock", null, Token) is null, Token);

        LeaseLeasesResponse left = await new Lease.LeaseClient(cluster.Members[0].Channel).LeaseLeasesAsync(new(), cancellationToken: Token);
        Assert.Equal((Leases, 0), (left.Leases.Count, sessions.Count(static session => session.IsLost)));
    }

    private static FaultProxy Far(MemberAddresses place)
    {
        var proxy = FaultProxy.Start(place.PeerUrl);
        proxy.Delay = TimeSpan.FromMilliseconds(25);
        return proxy;
    }
}
