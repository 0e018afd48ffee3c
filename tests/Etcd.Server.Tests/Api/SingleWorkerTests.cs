using Etcd.Server.Api.Watch;

namespace Etcd.Server.Tests.Api;

/// <summary>Goal: no ask gets lost, and never do two work at once.</summary>
public sealed class SingleWorkerTests
{
    private SingleWorker _turn;

    [Fact]
    public void Request_made_while_the_worker_is_busy_is_seen_when_it_finishes()
    {
        Assert.False(_turn.TryTake());
        Assert.False(_turn.TryTake());

        Assert.False(_turn.TryEnd());
        Assert.True(_turn.TryEnd());
    }

    [Fact]
    public void Request_made_while_the_worker_is_free_acquires_it()
    {
        Assert.True(_turn.TryEnd());

        Assert.True(_turn.TryTake());
        Assert.False(_turn.TryTake());
    }

    /// <summary>Two ask, as the watch room and the call's end do; whatever was counted before an ask is seen by who works after it.</summary>
    [Fact]
    public void Requests_from_two_threads_are_not_lost()
    {
        const int Each = 100_000;
        int counted = 0;
        int seen = 0;
        int working = 0;
        int clashes = 0;
        Assert.True(_turn.TryEnd());

        Thread[] askers = [.. Enumerable.Range(0, 2).Select(_ => new Thread(() =>
        {
            for (int i = 0; i < Each; i++)
            {
                Interlocked.Increment(ref counted);
                if (_turn.TryTake())
                {
                    do
                    {
                        clashes += Interlocked.Exchange(ref working, 1);
                        seen = Volatile.Read(ref counted);
                        Volatile.Write(ref working, 0);
                    }
                    while (!_turn.TryEnd());
                }
            }
        }))];
        Array.ForEach(askers, a => a.Start());
        Array.ForEach(askers, a => a.Join());

        Assert.Equal(0, clashes);
        Assert.Equal(2 * Each, seen);
    }
}
