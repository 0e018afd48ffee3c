using System.Runtime.CompilerServices;
using Etcd.DistributedLock;
using Etcd.TestKit.Network;
using Medallion.Threading;

namespace Etcd.Client.Tests.Suites;

/// <summary>
/// Goal: Etcd.DistributedLock behaves as the users of the DistributedLock library expect of a provider. Method: the expectations are those that the
/// library's own tests have of each of its providers.
/// </summary>
public abstract class DistributedLockSuite : ClientSuite
{
    private const string Name = "report";

    private static readonly TimeSpan Moment = TimeSpan.FromMilliseconds(1);

    [Fact]
    public async Task An_outage_is_not_reported_as_a_held_lock()
    {
        var time = new FakeTimeProvider();
        FaultProxy proxy = NewProxy();
        await proxy.RefuseAsync();
        var provider = new EtcdDistributedSynchronizationProvider(Keep(new EtcdLocks(NewClient(proxy.Url, o => o.TimeProvider = time))));

        Task[] calls =
        [
            provider.TryAcquireLockAsync(Name, Moment, Token).AsTask(),
            provider.TryAcquireReadLockAsync(Name, Moment, Token).AsTask(),
            provider.TryAcquireWriteLockAsync(Name, Moment, Token).AsTask(),
            provider.TryAcquireSemaphoreAsync(Name, 1, Moment, Token).AsTask(),
            provider.AcquireLockAsync(Name, Moment, Token).AsTask(),
        ];
        await time.AdvanceUntilAsync(TimeSpan.FromSeconds(1), () => calls.All(static call => call.IsCompleted));

        foreach (Task call in calls)
            await Assert.ThrowsAsync<EtcdUnavailableException>(() => call);
    }

    [Fact]
    public void A_lock_is_taken_once_and_again_after_its_release()
    {
        IDistributedLockProvider provider = NewProvider();
        IDistributedLock one = provider.CreateLock(Name);

        using (IDistributedSynchronizationHandle? held = one.TryAcquire(cancellationToken: Token))
        {
            Assert.NotNull(held);
            Assert.Null(one.TryAcquire(cancellationToken: Token));
            Assert.Null(provider.CreateLock(Name).TryAcquire(Moment, Token));
            using IDistributedSynchronizationHandle? other = provider.CreateLock("Report").TryAcquire(cancellationToken: Token);
            Assert.NotNull(other);
        }

        using IDistributedSynchronizationHandle again = one.Acquire(cancellationToken: Token);
        Assert.Equal(Name, one.Name);
    }

    [Fact]
    public async Task Each_holder_has_a_higher_fence_and_may_release_twice()
    {
        IDistributedLock name = NewProvider().CreateLock(Name);

        var first = (EtcdDistributedSynchronizationHandle)await name.AcquireAsync(cancellationToken: Token);
        CancellationToken lost = first.HandleLostToken;
        await first.DisposeAsync();
        await using var second = (EtcdDistributedSynchronizationHandle)await name.AcquireAsync(cancellationToken: Token);
        first.Dispose();

        Assert.True(second.FencingRevision > first.FencingRevision);
        Assert.Null(await name.TryAcquireAsync(cancellationToken: Token));
        Assert.True(lost.CanBeCanceled);
        Assert.False(lost.IsCancellationRequested);
        Assert.Throws<ObjectDisposedException>(() => first.HandleLostToken);
    }

    [Fact]
    public async Task A_wait_ends_with_its_timeout_or_its_token()
    {
        IDistributedLock name = NewProvider().CreateLock(Name);
        await using IDistributedSynchronizationHandle held = await name.AcquireAsync(cancellationToken: Token);

        Assert.Throws<TimeoutException>(() => name.Acquire(Moment, Token));
        await Assert.ThrowsAsync<TimeoutException>(async () => await name.AcquireAsync(Moment, Token));
        using var cancelling = new CancellationTokenSource();
        Task waiting = name.AcquireAsync(cancellationToken: cancelling.Token).AsTask();
        await cancelling.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        Assert.True(waiting.IsCanceled);
        Assert.ThrowsAny<OperationCanceledException>(() => name.TryAcquire(cancellationToken: cancelling.Token));
        Assert.True(name.TryAcquireAsync(cancellationToken: cancelling.Token).AsTask().IsCanceled);
    }

    [Fact]
    public void Wrong_arguments_are_refused_at_once()
    {
        EtcdDistributedSynchronizationProvider provider = NewProvider();

        foreach (TimeSpan wrong in new[] { TimeSpan.FromSeconds(-2), TimeSpan.FromSeconds(int.MaxValue) })
        {
            Assert.Throws<ArgumentOutOfRangeException>(() => provider.CreateLock(Name).Acquire(wrong, Token));
            Assert.Throws<ArgumentOutOfRangeException>(() => { _ = provider.CreateLock(Name).AcquireAsync(wrong, Token).AsTask(); });
            Assert.Throws<ArgumentOutOfRangeException>(() => provider.CreateReaderWriterLock(Name).TryAcquireWriteLock(wrong, Token));
            Assert.Throws<ArgumentOutOfRangeException>(() => { _ = provider.CreateSemaphore(Name, 1).TryAcquireAsync(wrong, Token).AsTask(); });
        }

        Assert.Throws<ArgumentNullException>(() => provider.CreateLock(null!));
        Assert.Throws<ArgumentOutOfRangeException>(() => provider.CreateSemaphore(Name, 0));
        Assert.Throws<ArgumentNullException>(() => new EtcdDistributedSynchronizationProvider(null!));
    }

    [Fact]
    public async Task Any_text_is_a_name_and_different_ones_are_different_locks()
    {
        IDistributedLockProvider provider = NewProvider();
        string[] names =
        [
            "", "/", "//", "_", "a", "a/b", "a_b", "a/b/c", "..", "read", "\\\\\\", " ", "\0", "ä\n", new string('/', 1000), new string('a', 1000),
            new string('a', 999) + "A",
        ];
        var held = new List<IDistributedSynchronizationHandle?>();

        foreach (string name in names)
            held.Add(await provider.TryAcquireLockAsync(name, cancellationToken: Token));
        Assert.DoesNotContain(null, held);
        Assert.All(names, name => Assert.Null(provider.TryAcquireLock(name, cancellationToken: Token)));
        foreach (IDistributedSynchronizationHandle? handle in held)
            await handle!.DisposeAsync();

        Assert.All(names, name =>
        {
            string safe = EtcdDistributedSynchronizationProvider.GetSafeName(name);
            Assert.Equal(safe, EtcdDistributedSynchronizationProvider.GetSafeName(safe));
        });
    }

    [Fact]
    public async Task Readers_share_and_a_waiting_writer_comes_before_later_readers()
    {
        IDistributedReaderWriterLockProvider provider = NewProvider();
        IDistributedReaderWriterLock name = provider.CreateReaderWriterLock(Name);
        IDistributedSynchronizationHandle one = name.AcquireReadLock(cancellationToken: Token);
        IDistributedSynchronizationHandle? two = await provider.TryAcquireReadLockAsync(Name, cancellationToken: Token);

        Assert.NotNull(two);
        Assert.Null(name.TryAcquireWriteLock(cancellationToken: Token));
        Task<IDistributedSynchronizationHandle> writing = name.AcquireWriteLockAsync(cancellationToken: Token).AsTask();
        await UntilAsync(async () =>
        {
            await using IDistributedSynchronizationHandle? late = await name.TryAcquireReadLockAsync(cancellationToken: Token);
            return late is null;
        });
        Assert.False(writing.IsCompleted);
        await one.DisposeAsync();
        await two.DisposeAsync();

        await using IDistributedSynchronizationHandle writer = await writing.WaitAsync(Patience, Token);
        Assert.Null(name.TryAcquireReadLock(cancellationToken: Token));
        Assert.Equal(Name, name.Name);
    }

    [Fact]
    public async Task A_semaphore_admits_holders_up_to_its_capacity()
    {
        IDistributedSemaphore name = NewProvider().CreateSemaphore(Name, 3);

        IDistributedSynchronizationHandle[] held =
            [name.Acquire(cancellationToken: Token), name.TryAcquire(cancellationToken: Token)!, await name.AcquireAsync(cancellationToken: Token)];
        Assert.Null(await name.TryAcquireAsync(cancellationToken: Token));
        await held[1].DisposeAsync();
        held[1] = (await name.TryAcquireAsync(Patience, Token))!;

        Assert.Equal((Name, 3), (name.Name, name.MaxCount));
        Assert.All(held, Assert.NotNull);
    }

    /// <summary>The lease's end is not waited for: the server revokes it, and the next lock finds that out.</summary>
    [Fact]
    public async Task A_lost_handle_says_so_and_the_next_one_works()
    {
        EtcdClient client = NewClient();
        IDistributedLockProvider provider = NewProvider();
        IDistributedLock name = provider.CreateLock(Name);
        IDistributedSynchronizationHandle held = await name.AcquireAsync(cancellationToken: Token);
        EtcdKeyValue key = (await client.Kv.GetRangeAsync(EtcdRange.Prefix(Prefix), cancellationToken: Token)).Items.Single();

        await client.Leases.RevokeAsync(key.Lease, cancellationToken: Token);
        await using IDistributedSynchronizationHandle other = await provider.AcquireLockAsync("other", cancellationToken: Token);
        await using IDistributedSynchronizationHandle next = await name.AcquireAsync(cancellationToken: Token);

        Assert.True(held.HandleLostToken.IsCancellationRequested);
        Assert.False(next.HandleLostToken.IsCancellationRequested);
        await held.DisposeAsync();
        Assert.Null(await name.TryAcquireAsync(cancellationToken: Token));
    }

    [Fact]
    public async Task A_handle_that_was_dropped_releases_its_lock()
    {
        IDistributedLock name = NewProvider().CreateLock(Name);
        Drop(name);

        await UntilAsync(async () =>
        {
            GC.Collect();
            GC.WaitForPendingFinalizers();
            await using IDistributedSynchronizationHandle? next = await name.TryAcquireAsync(cancellationToken: Token);
            return next is not null;
        });
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void Drop(IDistributedLock name) => name.Acquire(cancellationToken: Token);

    private EtcdDistributedSynchronizationProvider NewProvider() => new(Keep(new EtcdLocks(NewClient().WithNamespace(Prefix))));
}
