using Etcd.TestKit;
using Etcd.TestKit.Network;

namespace Etcd.Client.Tests.Suites;

/// <summary>
/// Goal: waiters that share a client's copy of the line get the lock in order and one at a time, and without a request of their own. Method: many
/// sessions on few clients, and a proxy that holds back requests or breaks the watch.
/// </summary>
public abstract class HandoffSuite : CoordinationSuite
{
    private string Name => Prefix + "lock";

    [Fact]
    public async Task A_handoff_needs_no_request_of_the_waiter()
    {
        FaultProxy proxy = NewProxy();
        // On this clock, the waiters' own keys are never read, and their session never ends.
        EtcdClient waiters = NewClient(proxy.Url, options => options.TimeProvider = new FakeTimeProvider());
        EtcdLock first = await new EtcdMutex(await NewSessionAsync(), Name).LockAsync(Token);
        Task<EtcdLock> second = await QueueAsync(waiters, 2);
        Task<EtcdLock> third = await QueueAsync(waiters, 3);
        Task<EtcdLock> fourth = await QueueAsync(waiters, 4);
        await first.DisposeAsync();
        // The second may learn of its turn from the first read. The third proves that the watch is open.
        await Client.Kv.DeleteAsync((await InTimeAsync(second)).Key, Token);
        EtcdLock held = await InTimeAsync(third);

        proxy.Hold(ProxyDirection.ToServer);
        await Client.Kv.DeleteAsync(held.Key, Token);

        Assert.True((await InTimeAsync(fourth)).FencingRevision > held.FencingRevision);
        proxy.Release();
    }

    [Fact]
    public async Task A_waiter_whose_key_went_with_the_holders_does_not_get_the_lock()
    {
        EtcdLock first = await new EtcdMutex(await NewSessionAsync(), Name).LockAsync(Token);
        Task<EtcdLock> second = await QueueAsync(Client, 2);
        Task<EtcdLock> third = await QueueAsync(Client, 3);
        EtcdRangeResult line = await Client.Kv.GetRangeAsync(EtcdRange.Prefix(Name), cancellationToken: Token);
        EtcdKey evicted = line.Items.OrderBy(key => key.CreateRevision).ElementAt(1).Key;

        await Client.Kv.CommitAsync(new EtcdTxn().Then(EtcdOp.Delete(first.Key), EtcdOp.Delete(evicted)), cancellationToken: Token);

        await InTimeAsync(third);
        await Assert.ThrowsAsync<EtcdSessionLostException>(() => InTimeAsync(second));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    [Trait("Category", "Random")]
    [Trait("Category", "CI")]
    public async Task Locks_are_granted_in_order_while_connections_break_and_waiters_give_up(int places)
    {
        FaultProxy proxy = NewProxy();
        EtcdClient[] clients = [NewClient(proxy.Url), NewClient()];
        EtcdSession[] sessions = await Task.WhenAll(Enumerable.Range(0, 8).Select(i => NewSessionAsync(clients[i % 2])));
        int turns = 0;

        await Task.WhenAll(sessions.Select((session, seed) => RunAsync(session, Seeded.NewRandom(seed)))).WaitAsync(Patience, Token);

        Assert.InRange(turns, 8 * 6, 8 * 8);
        await UntilKeysAsync(Name, 0);

        async Task RunAsync(EtcdSession session, Random random)
        {
            int impatient = random.Next(8);
            for (int i = 0; i < 8; i++)
            {
                TimeSpan timeout = i == impatient ? TimeSpan.FromMilliseconds(random.Next(1, 20)) : Timeout.InfiniteTimeSpan;
                await using EtcdLock? held = await TryAsync(session, timeout);
                if (held is null)
                    continue;
                EtcdRangeResult line = await Client.Kv.GetRangeAsync(EtcdRange.Prefix(Name), cancellationToken: Token);
                Assert.Contains(held.FencingRevision, line.Items.Select(key => key.CreateRevision).Order().Take(places));
                if (Interlocked.Increment(ref turns) % 20 == 0)
                    proxy.Cut();
            }
        }

        async Task<EtcdLock?> TryAsync(EtcdSession session, TimeSpan timeout)
        {
            try
            {
                return await (places == 1
                    ? new EtcdMutex(session, Name).TryLockAsync(timeout, Token)
                    : new EtcdSemaphore(session, Name, places).TryAcquireAsync(timeout, Token));
            }
            catch (EtcdUnavailableException) when (timeout != Timeout.InfiniteTimeSpan)
            {
                // The time ran out while the connection was cut.
                return null;
            }
        }
    }

    private async Task<Task<EtcdLock>> QueueAsync(EtcdClient client, int place)
    {
        Task<EtcdLock> waiting = new EtcdMutex(await NewSessionAsync(client), Name).LockAsync(Token).AsTask();
        await UntilKeysAsync(Name, place);
        return waiting;
    }
}
