using Etcd.Server.Hosting;

namespace Etcd.Server.Tests.Hosting;

/// <summary>When a step is called again.</summary>
public sealed class WorkerThreadTests
{
    public static TheoryData<TimeSpan> Waits => [Timeout.InfiniteTimeSpan, TimeSpan.FromHours(1), TimeSpan.FromDays(50), TimeSpan.MaxValue];

    [Theory]
    [MemberData(nameof(Waits))]
    public void A_wake_up_ends_any_wait(TimeSpan wait)
    {
        using var called = new SemaphoreSlim(0);
        using var worker = new WorkerThread("test", () =>
        {
            called.Release();
            return wait;
        });
        worker.Start();
        for (int i = 0; i < 3; i++)
        {
            Assert.True(called.Wait(Patience, TestContext.Current.CancellationToken));
            worker.Wake();
        }
    }

    [Fact]
    public void A_step_that_has_more_to_do_is_called_again_at_once_and_disposing_ends_it()
    {
        using var called = new SemaphoreSlim(0);
        int left = 1000;
        var worker = new WorkerThread("test", () =>
        {
            called.Release();
            return WaitAfter(Interlocked.Decrement(ref left) > 0);
        });
        worker.Start();
        for (int i = 0; i < 1000; i++)
            Assert.True(called.Wait(Patience, TestContext.Current.CancellationToken));

        worker.Dispose();
        worker.Wake();
        Assert.Equal(0, called.CurrentCount);
    }

    /// <summary>A wake-up that came between the last look and the sleep would leave work lying until the next one.</summary>
    [Fact]
    [Trait("Category", "CI")]
    public void No_wake_up_is_lost()
    {
        const int Rounds = 20_000;
        int brought = 0;
        int done = 0;
        using var worker = new WorkerThread("test", () =>
        {
            bool isNew = Volatile.Read(ref brought) != done;
            Volatile.Write(ref done, Volatile.Read(ref brought));
            return WaitAfter(isNew);
        });
        worker.Start();
        for (int round = 1; round <= Rounds; round++)
        {
            Interlocked.Increment(ref brought);
            worker.Wake();
            Assert.True(SpinWait.SpinUntil(() => Volatile.Read(ref done) == round, Patience), $"round {round}");
        }
    }

    [Fact]
    public void A_thread_without_work_sleeps_until_it_is_woken()
    {
        int steps = 0;
        using var worker = new WorkerThread("test", () => WaitAfter(Interlocked.Increment(ref steps) < 0));
        worker.Start();
        for (int round = 1; round <= 100; round++)
        {
            int before = Volatile.Read(ref steps);
            worker.Wake();
            Assert.True(SpinWait.SpinUntil(() => Volatile.Read(ref steps) > before, Patience), $"round {round}");
        }

        // Each wake-up causes a step, and a few may be spurious. A thread that spins makes thousands at once.
        Assert.False(SpinWait.SpinUntil(() => Volatile.Read(ref steps) > 1000, TimeSpan.FromMilliseconds(200)));
    }

    private static TimeSpan WaitAfter(bool hasMore) => hasMore ? TimeSpan.Zero : Timeout.InfiniteTimeSpan;
}
