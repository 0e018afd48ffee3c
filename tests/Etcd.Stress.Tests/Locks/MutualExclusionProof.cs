using Etcd.Client;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Network;

namespace Etcd.Stress.Tests.Locks;

/// <summary>What contests for locks and leaderships have in common: each contender has a way of its own to each member, which breaks.</summary>
public abstract class MutualExclusionProof : ClientSuite
{
    /// <summary>Ends a contest that does not come to its end.</summary>
    protected static CancellationTokenSource Longest()
    {
        var longest = CancellationTokenSource.CreateLinkedTokenSource(Token);
        longest.CancelAfter(TimeSpan.FromMinutes(ProofSize.Of(3, 30)));
        return longest;
    }

    /// <summary>A client and its ways to the members, for each contender.</summary>
    private protected (EtcdClient Client, IReadOnlyList<FaultProxy> Way)[] Ways(int contenders, string[] members) =>
        [.. Enumerable.Range(0, contenders).Select(_ => NewWay(members))];

    private (EtcdClient Client, IReadOnlyList<FaultProxy> Way) NewWay(string[] members)
    {
        FaultProxy[] way = [.. members.Select(url => Keep(FaultProxy.Start(url)))];
        EtcdClient client = NewClient(string.Join(',', way.Select(proxy => proxy.Url)), options =>
        {
            options.Timeout = TimeSpan.FromSeconds(1);
            options.Retry.MaxDelay = TimeSpan.FromMilliseconds(100);
        });
        return (client, way);
    }
}
