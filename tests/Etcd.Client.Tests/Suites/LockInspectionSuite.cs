namespace Etcd.Client.Tests.Suites;

/// <summary>Goal: an operator sees who holds and who waits, and can evict exactly the holder that was shown. Method: real locks of every kind.</summary>
public abstract class LockInspectionSuite : CoordinationSuite
{
    private IEtcdClient Own => Client.WithNamespace(Prefix);

    [Fact]
    public async Task Every_kind_is_listed_with_its_holders_and_waiters()
    {
        EtcdLocks locks = NewLocks();
        await locks.AcquireAsync("report", Token);
        await locks.AcquireAsync("report/17", Token);
        _ = NewLocks("nightly job").AcquireAsync("report", Token).AsTask();
        await locks.AcquireReadAsync("schema", Token);
        await locks.AcquireReadAsync("schema", Token);
        _ = locks.AcquireWriteAsync("schema", Token).AsTask();
        await locks.AcquireSemaphoreAsync("downloads", 2, Token);
        await locks.AcquireSemaphoreAsync("downloads", 2, Token);
        Assert.Null(await locks.TryAcquireSemaphoreAsync("downloads", 2, cancellationToken: Token));
        _ = locks.AcquireSemaphoreAsync("downloads", 2, Token).AsTask();
        EtcdSession session = await NewSessionAsync();
        await new EtcdElection(session, Prefix + "boss").CampaignAsync("host-1", Token);
        // Not locks: without a lease, on another one than the name says, or a schedule's.
        await Own.Kv.PutAsync($"orders/{session.LeaseId.Value:x}", "", cancellationToken: Token);
        await Own.Kv.PutAsync("orders/17", "", new EtcdPutOptions { Lease = session.LeaseId }, Token);
        await Own.Kv.PutAsync($"schedules/job/members/{session.LeaseId}", "{}", new EtcdPutOptions { Lease = session.LeaseId }, Token);
        await UntilKeysAsync(Prefix, 13);

        IReadOnlyList<EtcdLockInfo> found = await new EtcdLockInspector(Own).ListAsync(EtcdRange.All, Token);

        Assert.Equal(
            [
                "boss Election: Holding",
                "locks/report Mutex: Holding Waiting",
                "locks/report/17 Mutex: Holding",
                "rwlocks/schema ReadWrite: Holding Holding Waiting",
                "semaphores/downloads Semaphore: Holding Holding Waiting",
            ],
            found.Select(info => $"{info.Name} {info.Kind}: {string.Join(' ', info.Entries.Select(entry => entry.State))}"));
        Assert.Equal("host-1", found[0].Entries[0].Owner);
        Assert.EndsWith($" on {Environment.MachineName}, process {Environment.ProcessId}", found[1].Entries[0].Owner, StringComparison.Ordinal);
        Assert.Equal("nightly job", found[1].Entries[1].Owner);
        Assert.Equal(2, found[4].Places);
    }

    [Fact]
    public async Task Whatever_is_ahead_a_waiter_is_never_shown_as_the_holder()
    {
        EtcdSession session = await NewSessionAsync();
        await Own.Kv.PutAsync("detached/694da2c71d9a2503", "", cancellationToken: Token);
        _ = new EtcdMutex(session, Prefix + "detached").LockAsync(Token).AsTask();
        await new EtcdElection(session, Prefix + "elections/a/b").CampaignAsync("inner", Token);
        _ = new EtcdElection(session, Prefix + "elections/a").CampaignAsync("outer", Token).AsTask();
        EtcdLocks locks = NewLocks();
        await locks.AcquireReadAsync("schema", Token);
        _ = locks.AcquireWriteAsync("schema", Token).AsTask();
        await locks.AcquireSemaphoreAsync("write", 2, Token);
        await locks.AcquireSemaphoreAsync("write", 2, Token);
        await UntilKeysAsync(Prefix, 8);
        var inspector = new EtcdLockInspector(Own);

        Assert.Equal(
            [
                "detached: Blocking Waiting", "elections/a: Blocking Waiting", "elections/a/b: Holding", "rwlocks/schema: Holding Waiting",
                "semaphores/write: Holding Holding",
            ],
            (await inspector.ListAsync(EtcdRange.All, Token)).Select(info => $"{info.Name}: {string.Join(' ', info.Entries.Select(entry => entry.State))}"));
        Assert.Equal(EtcdLockState.Waiting, Assert.Single(await inspector.ListAsync(EtcdRange.Prefix("rwlocks/schema/write"), Token)).Entries[^1].State);
    }

    [Fact]
    public async Task Without_a_holder_in_its_keys_a_semaphore_shows_only_what_is_certain()
    {
        EtcdLocks locks = NewLocks(holder: "");
        EtcdLock first = await locks.AcquireSemaphoreAsync("downloads", 2, Token);
        await locks.AcquireSemaphoreAsync("downloads", 2, Token);

        EtcdLockInfo found = Assert.Single(await new EtcdLockInspector(Own).ListAsync(EtcdRange.All, Token));

        Assert.True((await Own.Kv.GetAsync(first.Key, cancellationToken: Token))!.Value.IsEmpty);
        Assert.Equal([EtcdLockState.Holding, EtcdLockState.Unknown], found.Entries.Select(entry => entry.State));
    }

    [Fact]
    public async Task An_evicted_holder_is_notified_and_a_later_acquisition_is_safe_from_the_same_eviction()
    {
        EtcdLocks locks = NewLocks();
        EtcdLock held = await locks.AcquireAsync("report", Token);
        Task<EtcdLock> waiting = NewLocks().AcquireAsync("report", Token).AsTask();
        await UntilKeysAsync(Prefix, 2);
        var inspector = new EtcdLockInspector(Own);
        EtcdLockEntry shown = Assert.Single(await inspector.ListAsync(EtcdRange.All, Token)).Entries[0];

        Assert.True(await inspector.EvictAsync(shown, Token));

        await FiresAsync(held.LostToken);
        await (await InTimeAsync(waiting)).DisposeAsync();
        await held.DisposeAsync();
        EtcdLock again = await locks.AcquireAsync("report", Token);
        Assert.Equal(shown.Key, again.Key);
        Assert.False(await inspector.EvictAsync(shown, Token));
        Assert.True((await Own.Kv.CommitAsync(new EtcdTxn().If(again.StillHeld), cancellationToken: Token)).Succeeded);
    }

    [Fact]
    public async Task A_holder_that_never_waited_has_an_exact_time_and_a_waiter_has_none()
    {
        DateTimeOffset before = DateTimeOffset.UtcNow.AddSeconds(-2);
        await NewLocks().AcquireAsync("report", Token);
        _ = NewLocks().AcquireAsync("report", Token).AsTask();
        await UntilKeysAsync(Prefix, 2);
        var inspector = new EtcdLockInspector(Own);
        EtcdLockInfo found = Assert.Single(await inspector.ListAsync(EtcdRange.All, Token));

        EtcdHoldTime time = Assert.NotNull(await inspector.FindHoldTimeAsync(found, found.Entries[0], Token));

        Assert.Equal(EtcdHoldTimeBound.Exact, time.Bound);
        Assert.InRange(time.Since, before, DateTimeOffset.UtcNow.AddSeconds(1));
        Assert.Null(await inspector.FindHoldTimeAsync(found, found.Entries[1], Token));
    }

    private EtcdLocks NewLocks(string? holder = null) => Keep(new EtcdLocks(
        NewClient(configure: options => options.LockHolder = holder).WithNamespace(Prefix), new EtcdLocksOptions { TimeToLive = TimeSpan.FromMinutes(1) }));
}
