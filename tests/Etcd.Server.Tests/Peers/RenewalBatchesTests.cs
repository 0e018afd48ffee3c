using System.Collections.Concurrent;
using Etcd.Protocol.Errors;
using Etcd.Server.Peers.Http;
using Etcd.Server.Primitives;

namespace Etcd.Server.Tests.Peers;

/// <summary>Forwarded renewals. Method: they begin on an exclusive scheduler, so a batch gets its turn only after all of them.</summary>
public sealed class RenewalBatchesTests
{
    private readonly FakePeerServices _leader = new();
    private readonly FakeTimeProvider _clock = new();
    private readonly ConcurrentQueue<long> _alone = new();
    private readonly RenewalBatches _renewals;
    private bool _isEtcd;
    private int _batches;

    public RenewalBatchesTests() => _renewals = new(RenewOneAsync, PostAsync, _clock);

    [Fact]
    public async Task Concurrent_renewals_share_a_request_and_a_straggler_is_sent_again()
    {
        _leader.HangingLease = new LeaseId(7);
        await RenewTenAsync();
        Assert.Equal(1, _batches);
        Assert.Equal([1L, 7L], _alone);
    }

    [Fact]
    public async Task A_leader_without_the_route_gets_single_renewals_and_is_asked_again_later()
    {
        _isEtcd = true;
        await RenewTenAsync();
        await RenewTenAsync();
        Assert.Equal((1, 20), (_batches, _alone.Count));

        _isEtcd = false;
        _clock.Advance(TimeSpan.FromMinutes(1));
        await RenewTenAsync();
        Assert.Equal((2, 21), (_batches, _alone.Count));
    }

    private async Task RenewTenAsync()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        long[] ttls = await Task.Factory.StartNew(
            () => Task.WhenAll(Enumerable.Range(1, 10).Select(id => _renewals.RenewAsync("leader", new LeaseId(id), token))),
            token,
            TaskCreationOptions.None,
            new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler).Unwrap();
        Assert.Equal(Enumerable.Range(2, 10).Select(static ttl => (long)ttl), ttls);
    }

    private async Task<long> RenewOneAsync(string url, LeaseId lease, CancellationToken cancellation)
    {
        _alone.Enqueue(lease.Value);
        await Task.Yield();
        return lease.Value + 1;
    }

    private Task<byte[]> PostAsync(string url, byte[] ids, CancellationToken cancellation)
    {
        _batches++;
        return _isEtcd ? throw EtcdErrors.LeaseNotFound.ToException() : RenewalBatches.AnswerAsync(ids, _leader, cancellation);
    }
}
