using Etcd.TestKit;
using Etcd.TestKit.Network;

namespace Etcd.Client.Tests.Suites;

/// <summary>
/// Goal: locks by name look after their session, so that a worker goes on after an outage of any length. Method: the client's clock is moved, and its
/// connections are cut by a proxy; the server's leases last for a minute.
/// </summary>
public abstract class NamedLockSuite : CoordinationSuite
{
    private const string Name = "report";

    private static readonly EtcdLocksOptions Minute = new() { TimeToLive = TimeSpan.FromMinutes(1) };

    private string Keys => Prefix + "locks/report/";

    [Fact]
    public async Task Locks_of_a_process_share_a_session_and_a_released_one_leaves_no_key()
    {
        EtcdLocks locks = NewLocks();

        EtcdLock one = await locks.AcquireAsync(Name, Token);
        EtcdLock other = await locks.AcquireAsync("other", Token);
        EtcdLock reading = await locks.AcquireReadAsync(Name, Token);
        EtcdLock place = await locks.AcquireSemaphoreAsync(Name, 2, Token);
        EtcdKeyValue[] held = [.. (await Client.Kv.GetRangeAsync(EtcdRange.Prefix(Prefix), cancellationToken: Token)).Items];

        Assert.Equal(4, held.Length);
        Assert.Single(held.Select(key => key.Lease).Distinct());
        Assert.Contains(held, key => key.Key == $"{Keys}{key.Lease.Value:x}");
        foreach (EtcdLock each in new[] { one, other, reading, place })
            await each.DisposeAsync();
        Assert.Equal(0, await Client.Kv.CountAsync(EtcdRange.Prefix(Prefix), cancellationToken: Token));
        Assert.False(one.LostToken.IsCancellationRequested);
    }

    [Fact]
    public async Task A_process_that_asks_twice_waits_as_two_would()
    {
        EtcdLocks locks = NewLocks();
        EtcdLock first = await locks.AcquireAsync(Name, Token);

        Task<EtcdLock> second = locks.AcquireAsync(Name, Token).AsTask();
        EtcdLock? atOnce = await locks.TryAcquireAsync(Name, cancellationToken: Token);
        EtcdLock? soon = await locks.TryAcquireAsync(Name, TimeSpan.FromMilliseconds(1), Token);

        Assert.Null(atOnce);
        Assert.Null(soon);
        Assert.False(second.IsCompleted);
        await first.DisposeAsync();
        await using EtcdLock next = await InTimeAsync(second);
        Assert.True(next.FencingRevision > first.FencingRevision);
    }

    [Fact]
    public async Task A_release_and_the_next_local_request_are_one_write()
    {
        EtcdLocks locks = NewLocks();
        EtcdLock held = await locks.AcquireAsync(Name, Token);
        IEtcdClient own = Client.WithNamespace(Prefix);
        await using EtcdWatcher watcher = await own.Watch.StartAsync(EtcdRange.All, null, Token);
        await using IAsyncEnumerator<EtcdWatchBatch> changes = watcher.GetAsyncEnumerator(Token);

        foreach (Task<EtcdLock> waiting in Enumerable.Range(0, 3).Select(_ => locks.AcquireAsync(Name, Token).AsTask()).ToArray())
        {
            EtcdLock released = held;
            await released.DisposeAsync();
            held = await InTimeAsync(waiting);

            EtcdWatchBatch change = await NextAsync(changes);
            Assert.Equal([(EtcdEventType.Delete, released.Key), (EtcdEventType.Put, held.Key)], change.Events.Select(one => (one.Type, one.Key)));
            Assert.Equal(change.Revision, held.FencingRevision);
            Assert.Matches($"^locks/report/0?{change.Events[1].KeyValue.Lease.Value:x}$", held.Key.ToString());
            EtcdLockInfo listed = Assert.Single(await new EtcdLockInspector(own).ListAsync(EtcdRange.All, Token));
            Assert.Equal(held.Key, Assert.Single(listed.Entries).Key);
        }
    }

    [Fact]
    public async Task Read_locks_are_shared_write_locks_exclusive_and_semaphores_bounded()
    {
        EtcdLocks locks = NewLocks();
        EtcdLocks others = NewLocks();

        await using EtcdLock one = await locks.AcquireSemaphoreAsync(Name, 2, Token);
        await using EtcdLock two = await others.AcquireSemaphoreAsync(Name, 2, Token);
        Assert.Null(await locks.TryAcquireSemaphoreAsync(Name, 2, cancellationToken: Token));

        await using (await locks.AcquireReadAsync(Name, Token))
        await using (await others.AcquireReadAsync(Name, Token))
            Assert.Null(await locks.TryAcquireWriteAsync(Name, cancellationToken: Token));
        await using EtcdLock writing = await InTimeAsync(others.AcquireWriteAsync(Name, Token));
        Assert.Null(await locks.TryAcquireReadAsync(Name, cancellationToken: Token));
        // They are kinds of their own: a lock of the same name is free.
        await using EtcdLock? plain = await locks.TryAcquireAsync(Name, cancellationToken: Token);
        Assert.NotNull(plain);
    }

    [Fact]
    public async Task A_lock_does_not_wait_for_one_with_a_longer_name()
    {
        EtcdLocks locks = NewLocks();
        EtcdLocks others = NewLocks();
        await using EtcdLock longer = await locks.AcquireAsync(Name + "/17", Token);

        EtcdLock? tried = await locks.TryAcquireAsync(Name, cancellationToken: Token);
        EtcdLock? refused = await others.TryAcquireAsync(Name, cancellationToken: Token);
        Task<EtcdLock> waiting = others.AcquireAsync(Name, Token).AsTask();
        await UntilKeysAsync(Keys, 3);
        await using EtcdLock longest = await locks.AcquireAsync(Name + "/17/1", Token);

        Assert.NotNull(tried);
        Assert.Null(refused);
        Assert.False(waiting.IsCompleted);
        await tried.DisposeAsync();
        await using EtcdLock next = await InTimeAsync(waiting);
        Assert.Null(await locks.TryAcquireAsync(Name, cancellationToken: Token));
    }

    [Fact]
    public async Task Semaphores_and_shared_locks_do_not_wait_for_longer_names_either()
    {
        EtcdLocks locks = NewLocks();
        await using EtcdLock place = await locks.AcquireSemaphoreAsync(Name + "/17", 1, Token);
        await using EtcdLock writing = await locks.AcquireWriteAsync(Name + "/17", Token);

        await using EtcdLock? other = await locks.TryAcquireSemaphoreAsync(Name, 1, cancellationToken: Token);
        await using EtcdLock? shorter = await locks.TryAcquireWriteAsync(Name, cancellationToken: Token);

        Assert.NotNull(other);
        Assert.NotNull(shorter);
        Assert.Null(await locks.TryAcquireSemaphoreAsync(Name + "/17", 1, cancellationToken: Token));
    }

    [Fact]
    public async Task A_cancelled_waiter_leaves_the_wait_queue()
    {
        await using EtcdLock held = await NewLocks().AcquireAsync(Name, Token);
        EtcdLocks locks = NewLocks();
        using var giveUp = new CancellationTokenSource();
        Task<EtcdLock> waiting = locks.AcquireAsync(Name, giveUp.Token).AsTask();
        await UntilKeysAsync(Keys, 2);

        await giveUp.CancelAsync();
        OperationCanceledException cancelled = await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);

        Assert.Equal(giveUp.Token, cancelled.CancellationToken);
        await UntilKeysAsync(Keys, 1);
    }

    /// <summary>The lease is still alive on the server, as after a restart of the cluster. The next lock does not wait for its end.</summary>
    [Fact]
    [Trait("Category", "CI")]
    public async Task After_an_outage_that_outlasts_the_session_the_next_lock_has_a_new_one()
    {
        var time = new FakeTimeProvider();
        FaultProxy proxy = NewProxy();
        EtcdLocks locks = NewLocks(proxy.Url, options => (options.TimeProvider, options.Timeout) = (time, TimeSpan.FromSeconds(5)));
        EtcdLock one = await locks.AcquireAsync(Name, Token);
        EtcdLock other = await locks.AcquireAsync("other", Token);
        await proxy.RefuseAsync();
        proxy.Reset();

        await time.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => one.IsLost);
        await FiresAsync(one.LostToken);
        await FiresAsync(other.LostToken);
        await one.DisposeAsync();
        Task<EtcdLock> next = locks.AcquireAsync(Name, Token).AsTask();
        Task<EtcdLock?> trying = locks.TryAcquireAsync("third", TimeSpan.FromSeconds(20), Token).AsTask();
        await time.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => trying.IsCompleted);
        await Assert.ThrowsAsync<EtcdUnavailableException>(() => trying);
        Assert.False(next.IsCompleted);
        proxy.Accept();
        await time.AdvanceUntilAsync(TimeSpan.FromMilliseconds(20), () => next.IsCompleted);

        await using EtcdLock again = await next;
        Assert.False(again.IsLost);
        Assert.True(again.FencingRevision > one.FencingRevision);
        Assert.Equal((false, true), (await IsThereAsync(one), await IsThereAsync(again)));
        await other.DisposeAsync();
    }

    /// <summary>The machine sleeps while a lock is held: by the wall clock the lease has ended, though no timer has fired.</summary>
    [Fact]
    public async Task A_process_that_slept_past_its_lease_gets_a_new_session()
    {
        var time = new SleepingClock();
        EtcdLocks locks = NewLocks(configure: options => options.TimeProvider = time);
        EtcdLock before = await locks.AcquireAsync(Name, Token);
        EtcdLock beside = await locks.AcquireAsync("beside", Token);

        time.Sleep(TimeSpan.FromMinutes(2));
        Assert.True(before.IsLost);
        await FiresAsync(beside.LostToken);
        await before.DisposeAsync();
        await using EtcdLock after = await InTimeAsync(locks.AcquireAsync(Name, Token));

        Assert.False(after.IsLost);
        Assert.True(after.FencingRevision > before.FencingRevision);
    }

    /// <summary>The client hears of it only when it asks for the next lock.</summary>
    [Fact]
    public async Task A_lease_that_the_server_no_longer_has_is_replaced_and_its_locks_know()
    {
        EtcdLocks locks = NewLocks();
        EtcdLock held = await locks.AcquireAsync("held", Token);
        EtcdKeyValue key = (await Client.Kv.GetRangeAsync(EtcdRange.Prefix(Prefix), cancellationToken: Token)).Items.Single();
        await Client.Leases.RevokeAsync(key.Lease, cancellationToken: Token);

        await using EtcdLock next = await InTimeAsync(locks.AcquireAsync(Name, Token));

        Assert.True(held.LostToken.IsCancellationRequested);
        Assert.False(next.IsLost);
    }

    /// <summary>An administrator deletes the key of one who waits: it takes a new place, and the locks beside it are not lost.</summary>
    [Fact]
    public async Task A_waiter_whose_key_was_deleted_waits_again()
    {
        EtcdLock first = await NewLocks().AcquireAsync(Name, Token);
        EtcdLocks locks = NewLocks();
        await using EtcdLock beside = await locks.AcquireAsync("beside", Token);
        Task<EtcdLock> waiting = locks.AcquireAsync(Name, Token).AsTask();
        await UntilKeysAsync(Keys, 2);

        await Client.Kv.DeleteAsync(EtcdRange.Prefix(Keys), cancellationToken: Token);

        await using EtcdLock held = await InTimeAsync(waiting);
        Assert.Equal((false, true), (await IsThereAsync(first), await IsThereAsync(held)));
        Assert.False(beside.IsLost);
        await first.DisposeAsync();
    }

    [Fact]
    public async Task Disposal_releases_the_locks_and_ends_the_waits()
    {
        EtcdLock first = await NewLocks().AcquireAsync(Name, Token);
        EtcdLocks locks = NewLocks();
        EtcdLock held = await locks.AcquireAsync("held", Token);
        Task<EtcdLock> waiting = locks.AcquireAsync(Name, Token).AsTask();
        await UntilKeysAsync(Keys, 2);

        await locks.DisposeAsync();

        await Assert.ThrowsAsync<ObjectDisposedException>(() => waiting);
        Assert.True(held.LostToken.IsCancellationRequested);
        await UntilKeysAsync(Prefix, 1);
        await first.DisposeAsync();
        await Assert.ThrowsAsync<ObjectDisposedException>(async () => await locks.AcquireAsync(Name, Token));
    }

    [Fact]
    public async Task Disposal_ends_a_wait_for_a_cluster_that_does_not_respond()
    {
        FaultProxy proxy = NewProxy();
        proxy.Hold(ProxyDirection.ToClient);
        EtcdLocks locks = NewLocks(proxy.Url);
        Task<EtcdLock> waiting = locks.AcquireAsync(Name, Token).AsTask();
        await UntilAsync(() => proxy.Accepted != 0);

        await locks.DisposeAsync();

        await Assert.ThrowsAsync<ObjectDisposedException>(() => waiting.WaitAsync(Patience, Token));
    }

    [Fact]
    public async Task Wrong_arguments_are_refused()
    {
        EtcdLocks locks = NewLocks();

        Assert.Throws<ArgumentNullException>(() => new EtcdLocks(null!));
        Assert.Throws<ArgumentOutOfRangeException>(() => new EtcdLocks(Client, new EtcdLocksOptions { TimeToLive = TimeSpan.Zero }));
        await Assert.ThrowsAsync<ArgumentNullException>(async () => await locks.AcquireAsync(null!, Token));
        await Assert.ThrowsAsync<ArgumentException>(async () => await locks.AcquireReadAsync("", Token));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(async () => await locks.TryAcquireAsync(Name, TimeSpan.FromSeconds(-2), Token));
        await Assert.ThrowsAsync<ArgumentOutOfRangeException>(async () => await locks.AcquireSemaphoreAsync(Name, 0, Token));
    }

    private async Task<bool> IsThereAsync(EtcdLock held) =>
        (await Client.WithNamespace(Prefix).Kv.CommitAsync(new EtcdTxn().If(held.StillHeld), cancellationToken: Token)).Succeeded;

    private EtcdLocks NewLocks(string? url = null, Action<EtcdClientOptions>? configure = null) =>
        Keep(new EtcdLocks(NewClient(url, configure).WithNamespace(Prefix), Minute));
}
