using System.Runtime.CompilerServices;
using Etcd.DistributedLock;
using Medallion.Threading;

namespace Etcd.Client.Tests.Suites;

/// <summary>
/// Goal: holders and waiters notice within a second that their key is gone or replaced. Method: the holder's clock advances by half a second
/// and no more, so that no lease expires and no later timer can help. Holders work in a namespace.
/// </summary>
public abstract class KeyLossSuite : CoordinationSuite
{
    private readonly FakeTimeProvider _time = new();

    public static MatrixTheoryData<string, string> Losses { get; } = new(
        ["mutex", "try", "read", "write", "semaphore", "named", "medallion", "election", "barrier"],
        ["delete", "recreate", "detach", "take over", "revoke"]);

    [Theory]
    [MemberData(nameof(Losses))]
    public async Task A_holder_notices_the_loss_and_releases_no_other_key(string kind, string change)
    {
        (CancellationToken lost, Func<ValueTask> release) = await HoldAsync(kind, await OpenAsync());
        EtcdKeyValue key = await NewestAsync();

        await ChangeAsync(key, change);
        Advance();

        await FiresAsync(lost);
        await release();
        await UntilKeysAsync(key.Key.ToString(), change is "recreate" or "take over" ? 1 : 0);
    }

    [Theory]
    [InlineData("mutex")]
    [InlineData("write")]
    [InlineData("semaphore")]
    [InlineData("election")]
    public async Task A_waiter_fails_without_waiting_for_its_turn(string kind)
    {
        (CancellationToken holder, _) = await HoldAsync(kind, await OpenAsync());
        Task waiting = HoldAsync(kind, await OpenAsync(TimeProvider.System));
        await UntilKeysAsync(Prefix, 2);

        await ChangeAsync(await NewestAsync(), "delete");

        await Assert.ThrowsAsync<EtcdSessionLostException>(() => waiting.WaitAsync(Patience, Token));
        Assert.False(holder.IsCancellationRequested);
    }

    [Theory]
    [InlineData("delete")]
    [InlineData("take over")]
    public async Task A_waiter_that_has_not_noticed_yet_does_not_acquire(string change)
    {
        (_, Func<ValueTask> release) = await HoldAsync("mutex", await OpenAsync());
        Task waiting = HoldAsync("mutex", await OpenAsync());
        await UntilKeysAsync(Prefix, 2);

        await ChangeAsync(await NewestAsync(), change);
        await release();

        await Assert.ThrowsAsync<EtcdSessionLostException>(() => waiting.WaitAsync(Patience, Token));
    }

    [Fact]
    public async Task A_participant_without_its_key_stops_waiting_at_the_barrier()
    {
        Task entering = new EtcdDoubleBarrier(await OpenAsync(TimeProvider.System), "x", 2).EnterAsync(Token).AsTask();
        await UntilKeysAsync(Prefix, 1);

        await ChangeAsync(await NewestAsync(), "delete");

        await Assert.ThrowsAsync<EtcdSessionLostException>(() => entering.WaitAsync(Patience, Token));
    }

    [Theory]
    [InlineData("delete")]
    [InlineData("take over")]
    public async Task A_watched_leadership_survives_proclamations_but_not_the_loss_of_its_key(string change)
    {
        EtcdSession session = await OpenAsync();
        EtcdLeadership leadership = await new EtcdElection(session, "x").CampaignAsync("first", Token);
        Advance();
        for (int i = 0; i < 20; i++)
            await leadership.ProclaimAsync($"value {i}", Token);
        Assert.False(leadership.IsLost);

        await ChangeAsync(await NewestAsync(), change);

        await FiresAsync(leadership.LostToken);
        Assert.Equal((true, TimeSpan.Zero, false), (leadership.IsLost, leadership.Remaining, session.IsLost));
        await Assert.ThrowsAsync<EtcdSessionLostException>(async () => await leadership.ProclaimAsync("late", Token));
    }

    [Fact]
    public async Task A_released_lock_neither_fires_nor_keeps_its_callbacks()
    {
        EtcdSession session = await OpenAsync();
        WeakReference callback = await Task.Run(() => RegisterAndReleaseAsync(session), Token);
        EtcdLock released = await new EtcdMutex(session, "x").LockAsync(Token);
        Advance();
        await released.DisposeAsync();

        await UntilAsync(() =>
        {
            GC.Collect();
            return !callback.IsAlive;
        });
        await session.DisposeAsync();

        Assert.Equal((false, false), (released.LostToken.IsCancellationRequested, released.IsLost));
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static async Task<WeakReference> RegisterAndReleaseAsync(EtcdSession session)
    {
        object state = new();
        await using EtcdLock held = await new EtcdMutex(session, "x").LockAsync(Token);
        held.LostToken.Register(_ => { }, state);
        return new WeakReference(state);
    }

    private void Advance() => _time.Advance(TimeSpan.FromMilliseconds(500));

    private async Task<EtcdSession> OpenAsync(TimeProvider? time = null) => Keep(
        await NewClient(configure: options => options.TimeProvider = time ?? _time).WithNamespace(Prefix).Leases.CreateSessionAsync(TimeSpan.FromMinutes(1), Token));

    private async Task<EtcdKeyValue> NewestAsync() => (await Client.Kv.GetRangeAsync(EtcdRange.Prefix(Prefix), cancellationToken: Token))
        .Items.Where(key => !key.Lease.IsNone).MaxBy(key => key.CreateRevision)!;

    private async Task ChangeAsync(EtcdKeyValue key, string change)
    {
        if (change is "revoke")
            await Client.Leases.RevokeAsync(key.Lease, cancellationToken: Token);
        if (change is "delete" or "recreate")
            await Client.Kv.DeleteAsync(key.Key, Token);
        if (change is "revoke" or "delete")
            return;
        EtcdLeaseId lease = change switch
        {
            "recreate" => key.Lease,
            "take over" => (await NewSessionAsync()).LeaseId,
            _ => default,
        };
        await Client.Kv.PutAsync(key.Key, "", new EtcdPutOptions { Lease = lease }, Token);
    }

    private async Task<(CancellationToken Lost, Func<ValueTask> Release)> HoldAsync(string kind, EtcdSession session)
    {
        EtcdLocks locks = Keep(new EtcdLocks(session.Client));
        switch (kind)
        {
            case "election":
                EtcdLeadership leadership = await new EtcdElection(session, "x").CampaignAsync("", Token);
                return (leadership.LostToken, leadership.DisposeAsync);
            case "medallion":
                IDistributedSynchronizationHandle handle = await new EtcdDistributedSynchronizationProvider(locks).AcquireLockAsync("x", null, Token);
                return (handle.HandleLostToken, handle.DisposeAsync);
            case "barrier":
                var barrier = new EtcdDoubleBarrier(session, "x", 1);
                await barrier.EnterAsync(Token);
                return (barrier.LostToken, async () => await Assert.ThrowsAsync<EtcdSessionLostException>(async () => await barrier.LeaveAsync(Token)));
        }

        EtcdLock held = kind switch
        {
            "mutex" => await new EtcdMutex(session, "x").LockAsync(Token),
            "try" => (await new EtcdMutex(session, "x").TryLockAsync(cancellationToken: Token))!,
            "read" => await new EtcdReadWriteLock(session, "x").ReadLockAsync(Token),
            "write" => await new EtcdReadWriteLock(session, "x").WriteLockAsync(Token),
            "semaphore" => await new EtcdSemaphore(session, "x", 1).AcquireAsync(Token),
            _ => await locks.AcquireAsync("x", Token),
        };
        return (held.LostToken, held.DisposeAsync);
    }
}
