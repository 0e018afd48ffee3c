using Etcd.Client;
using Etcd.Client.Tests.Suites;

namespace Etcd.VirtualTime.Tests.Locks;

/// <summary>Goal: a timeout limits the wait for a holder, and not the requests that find a lock free.</summary>
public sealed class TryTimeoutTests : ClientSuite
{
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(250);

    protected override string Url => Member.Url;

    [Theory]
    [InlineData(75, 0)]
    [InlineData(0, 700)]
    [InlineData(75, 700)]
    public async Task A_new_process_gets_a_free_lock_of_each_kind(int latency, int coldStart)
    {
        foreach (LockModel.Kind kind in Enum.GetValues<LockModel.Kind>())
        {
            var process = new VirtualProcess(World) { Link = new(TimeSpan.FromMilliseconds(latency), TimeSpan.FromMilliseconds(coldStart)) };
            EtcdLocks locks = Keep(new EtcdLocks(Keep(process.NewClient(Url))));

            Assert.NotNull(await LockModel.TryAsync(locks, kind, $"{kind}", Short));
        }
    }

    [Theory]
    [InlineData(1.5, true)]
    [InlineData(3.5, false)]
    public async Task A_stall_is_an_outage_only_beyond_two_seconds_after_the_timeout(double stallSeconds, bool isTaken)
    {
        VirtualPort port = NewPort();
        EtcdClient client = Keep(new EtcdClient(new EtcdClientOptions { Endpoints = { port.Url }, TimeProvider = Time }));
        EtcdSession session = Keep(await client.Leases.CreateSessionAsync(TimeSpan.FromMinutes(1), Token));
        var second = TimeSpan.FromSeconds(1);

        port.Hold();
        Task<EtcdLock?>[] tries =
        [
            new EtcdMutex(session, "mutex").TryLockAsync(second, Token).AsTask(),
            new EtcdSemaphore(session, "semaphore", 1).TryAcquireAsync(second, Token).AsTask(),
            new EtcdReadWriteLock(session, "read").TryReadLockAsync(second, Token).AsTask(),
            new EtcdReadWriteLock(session, "write").TryWriteLockAsync(second, Token).AsTask(),
        ];
        await World.PassAsync(TimeSpan.FromSeconds(stallSeconds));
        port.Release();

        foreach (Task<EtcdLock?> trying in tries)
        {
            if (isTaken)
                Assert.NotNull(await trying);
            else
                await Assert.ThrowsAsync<EtcdUnavailableException>(() => trying);
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_try_for_a_free_lock_of_each_kind_throws_in_an_outage(bool hasSession)
    {
        foreach (LockModel.Kind kind in Enum.GetValues<LockModel.Kind>())
        {
            VirtualPort port = NewPort();
            EtcdLocks locks = Keep(new EtcdLocks(NewClient(port.Url)));
            if (hasSession)
                await locks.AcquireAsync($"beside/{kind}", Token);
            port.Close();

            await Assert.ThrowsAsync<EtcdUnavailableException>(async () => await LockModel.TryAsync(locks, kind, "free", TimeSpan.FromSeconds(3)));
            port.Open();
        }
    }

    [Fact]
    public async Task Of_two_callers_in_a_slow_process_one_gets_the_lock()
    {
        var process = new VirtualProcess(World) { Link = new(TimeSpan.FromMilliseconds(75), TimeSpan.FromMilliseconds(700)) };
        EtcdLocks locks = Keep(new EtcdLocks(Keep(process.NewClient(Url))));

        EtcdLock?[] taken = await Task.WhenAll(locks.TryAcquireAsync("a", Short, Token).AsTask(), locks.TryAcquireAsync("a", Short, Token).AsTask());

        Assert.Single(taken.OfType<EtcdLock>());
    }

    [Fact]
    public async Task A_try_without_a_timeout_throws_if_its_own_release_has_had_no_response()
    {
        VirtualPort port = NewPort();
        EtcdClient client = NewClient(port.Url, static options => options.Timeout = TimeSpan.FromSeconds(3));
        EtcdLocks locks = Keep(new EtcdLocks(client, new() { TimeToLive = TimeSpan.FromHours(1) }));
        EtcdLock held = await locks.AcquireAsync("a", Token);
        port.Hold();
        await held.DisposeAsync();

        await Assert.ThrowsAsync<EtcdUnavailableException>(async () => await locks.TryAcquireAsync("a", cancellationToken: Token));
        port.Release();
    }

    [Fact]
    public async Task Concurrent_tries_of_a_held_lock_share_one_response()
    {
        await using EtcdLock held = await Keep(new EtcdLocks(NewClient())).AcquireAsync("a", Token);
        var process = new VirtualProcess(World) { Link = new(TimeSpan.FromMilliseconds(75), TimeSpan.Zero) };
        EtcdLocks locks = Keep(new EtcdLocks(Keep(process.NewClient(Url))));
        long started = Time.GetTimestamp();

        EtcdLock?[] taken = await Task.WhenAll(Enumerable.Range(0, 200).Select(_ => locks.TryAcquireAsync("a", cancellationToken: Token).AsTask()));

        Assert.All(taken, Assert.Null);
        Assert.InRange(Time.GetElapsedTime(started), TimeSpan.Zero, TimeSpan.FromSeconds(1.5));
    }

    [Theory]
    [InlineData("Mutex")]
    [InlineData("Write")]
    [InlineData("Semaphore")]
    [Trait("Category", "CI")]
    public async Task A_try_does_not_count_a_key_that_its_own_process_is_still_removing(string kindName)
    {
        LockModel.Kind kind = Enum.Parse<LockModel.Kind>(kindName);
        VirtualPort port = NewPort();
        EtcdLocks locks = Keep(new EtcdLocks(NewClient(port.Url), new() { TimeToLive = TimeSpan.FromHours(1) }));
        EtcdLock? held = await LockModel.TryAsync(locks, kind, "a", TimeSpan.Zero);
        for (int seconds = 1; seconds <= 10; seconds++)
        {
            port.Close();
            await held!.DisposeAsync();
            await World.PassAsync(TimeSpan.FromSeconds(seconds));
            port.Open();

            held = await LockModel.TryAsync(locks, kind, "a", TimeSpan.Zero);

            Assert.NotNull(held);
        }
    }

    [Fact]
    public async Task The_longest_timeout_waits_for_the_holder()
    {
        EtcdLocks locks = Keep(new EtcdLocks(NewClient()));
        EtcdLock held = await locks.AcquireAsync("a", Token);
        EtcdSession session = Keep(await NewClient().Leases.CreateSessionAsync(TimeSpan.FromMinutes(1), Token));

        Task<EtcdLock?> waiting = new EtcdMutex(session, "locks/a").TryLockAsync(TimeSpan.MaxValue, Token).AsTask();
        await World.PassAsync(TimeSpan.FromMinutes(1));
        await held.DisposeAsync();

        Assert.NotNull(await waiting);
        Assert.NotNull(await locks.TryAcquireAsync("b", TimeSpan.MaxValue, Token));
    }
}
