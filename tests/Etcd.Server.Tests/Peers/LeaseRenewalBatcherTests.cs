using System.Collections.Concurrent;
using Etcd.Protocol.Errors;
using Etcd.Server.Peers.Http;
using Etcd.Server.Primitives;

namespace Etcd.Server.Tests.Peers;

/// <summary>Forwarded renewals. Method: they begin on an exclusive scheduler, so a batch gets its turn only after all of them.</summary>
public sealed class LeaseRenewalBatcherTests
{
    private readonly FakePeerServices _leader = new();
    private readonly FakeTimeProvider _clock = new();
    private readonly ConcurrentQueue<long> _alone = new();
    private readonly LeaseRenewalBatcher _renewals;
    private readonly Dictionary<string, Task> _delays = [];
    private bool _isEtcd;
    private int _batches;

    public LeaseRenewalBatcherTests() => _renewals = new(RenewOneAsync, PostAsync, _clock);

    [Fact]
    public async Task Concurrent_renewals_share_a_request_and_a_straggler_is_sent_again()
    {
        _leader.HangingLease = new LeaseId(7);
        await RenewTenAsync();
        Assert.Equal(1, _batches);
        Assert.Equal([1L, 7L], _alone);
    }

    [Fact]
    public async Task Only_the_renewals_of_a_stream_that_got_no_result_are_sent_again()
    {
        _leader.HangingLease = new LeaseId(3);
        long[] ttls = await RenewRangeAsync("leader", 1, 5);
        Assert.Equal([2, 3, 4, 5, 6], ttls);
        Assert.Equal([3L], _alone);
    }

    [Fact]
    public async Task A_leader_without_the_route_gets_a_limited_number_of_renewals_at_once()
    {
        _isEtcd = true;
        Assert.Equal(Enumerable.Range(2, Limits.PeerSingleRenewalsMax).Select(static ttl => (long)ttl), await RenewRangeAsync("leader", 1, 1000));
    }

    [Fact]
    public async Task A_stream_that_waits_for_single_renewals_leaves_others_their_share()
    {
        _isEtcd = true;
        await RenewTenAsync();
        _delays["leader"] = new TaskCompletionSource().Task;
        Task stuck = RenewRangeAsync("leader", 1, 1000);
        _delays.Clear();

        Assert.Equal(Limits.PeerSingleRenewalsMax / 2, (await RenewRangeAsync("leader", 1, 1000)).Length);
        Assert.False(stuck.IsCompleted);
    }

    [Fact]
    public async Task A_refused_batch_is_not_taken_for_a_missing_route()
    {
        _leader.Refusal = EtcdErrors.LessorNotPrimary;
        await Assert.ThrowsAsync<EtcdErrorException>(() => RenewRangeAsync("leader", 1, 5));
        _leader.Refusal = null;
        Assert.Equal(5, (await RenewRangeAsync("leader", 1, 5)).Length);
        Assert.Equal((2, 0), (_batches, _alone.Count));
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

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public Task A_batch_collects_until_the_previous_one_is_answered_or_late(bool isAnswered) => ExclusivelyAsync(async () =>
    {
        var answer = new TaskCompletionSource();
        _delays["leader"] = answer.Task;
        List<Task<long>> renewals = [];
        for (int id = 1; id <= 5; id++)
        {
            renewals.Add(RenewAsync("leader", id));
            await Task.Yield();
        }

        Assert.Equal(1, _batches);
        _delays.Clear();
        if (isAnswered)
            answer.SetResult();
        else
            _clock.Advance(LeaseRenewalBatcher.CollectTimeout);

        long[] ttls = await Task.WhenAll(renewals.Skip(2));
        Assert.Equal([4L, 5L, 6L], ttls);
        Assert.Equal(2, _batches);
    });

    [Fact]
    public Task A_batch_for_a_new_leader_does_not_wait_for_the_old_one() => ExclusivelyAsync(async () =>
    {
        _delays["old"] = new TaskCompletionSource().Task;
        Task stuck = Task.WhenAll(RenewAsync("old", 1), RenewAsync("old", 2));
        Assert.Equal(4, await RenewAsync("new", 3));
        Assert.False(stuck.IsCompleted);
    });

    private static Task ExclusivelyAsync(Func<Task> test) => Task.Factory
        .StartNew(test, TestContext.Current.CancellationToken, TaskCreationOptions.None, new ConcurrentExclusiveSchedulerPair().ExclusiveScheduler)
        .Unwrap()
        .WaitAsync(Patience, TestContext.Current.CancellationToken);

    private async Task<long> RenewAsync(string url, int id) => Assert.Single(await RenewRangeAsync(url, id, 1));

    private Task<long[]> RenewRangeAsync(string url, int first, int count) =>
        _renewals.RenewAsync(url, [.. Enumerable.Range(first, count).Select(static id => new LeaseId(id))], TestContext.Current.CancellationToken);

    private Task RenewTenAsync() => ExclusivelyAsync(async () =>
    {
        long[] ttls = await Task.WhenAll(Enumerable.Range(1, 10).Select(id => RenewAsync("leader", id)));
        Assert.Equal(Enumerable.Range(2, 10).Select(static ttl => (long)ttl), ttls);
    });

    private async Task<long> RenewOneAsync(string url, LeaseId lease, CancellationToken cancellation)
    {
        _alone.Enqueue(lease.Value);
        await _delays.GetValueOrDefault(url, Task.CompletedTask);
        await Task.Yield();
        return lease.Value + 1;
    }

    private async Task<byte[]> PostAsync(string url, byte[] ids, CancellationToken cancellation)
    {
        _batches++;
        await _delays.GetValueOrDefault(url, Task.CompletedTask);
        return _isEtcd ? throw EtcdErrors.LeaseNotFound.ToException() : await LeaseRenewalBatcher.AnswerAsync(ids, _leader, cancellation);
    }
}
