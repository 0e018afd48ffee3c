using System.Collections.Concurrent;
using Etcd.Server.Hosting;

namespace Etcd.Server.Tests.Hosting;

/// <summary>The clock is that of the whole process, so no callback here waits.</summary>
public sealed class ChoreClockTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan Soon = TimeSpan.FromMilliseconds(5);
    private static readonly TimeSpan Never = Timeout.InfiniteTimeSpan;

    private readonly TimeProvider _clock = ChoreClock.For(TimeProvider.System);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public void Another_clock_keeps_its_own_timers()
    {
        var fake = new FakeTimeProvider();
        Assert.Same(fake, ChoreClock.For(fake));
    }

    [Fact]
    public async Task A_timer_recurs_without_the_pool_and_never_early_while_a_later_one_waits()
    {
        using ITimer later = _clock.CreateTimer(static _ => { }, null, TimeSpan.FromDays(40), Never);
        var calls = new ConcurrentQueue<(TimeSpan Time, bool IsOnPool)>();
        using var called = new SemaphoreSlim(0);
        long began = _clock.GetTimestamp();
        await using (_clock.CreateTimer(_ => Call(), null, Soon, Soon))
        {
            for (int i = 0; i < 3; i++)
                Assert.True(await called.WaitAsync(Patience, Cancel));
        }

        Assert.All(calls, (call, i) => Assert.True(!call.IsOnPool && call.Time >= (i + 1) * Soon));

        void Call()
        {
            calls.Enqueue((_clock.GetElapsedTime(began), Thread.CurrentThread.IsThreadPoolThread));
            called.Release();
        }
    }

    [Fact]
    public async Task Timers_run_in_the_order_of_their_times_unless_they_were_stopped()
    {
        var calls = new ConcurrentQueue<string>();
        ITimer Unset(string name) => _clock.CreateTimer(_ => calls.Enqueue(name), null, Never, Never);
        using ITimer first = Unset("first"), second = Unset("second"), stopped = Unset("stopped"), disposed = Unset("disposed"), unset = Unset("unset");
        var set = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);

        // On the clock's thread, so that none can run meanwhile.
        using ITimer setting = _clock.CreateTimer(_ => Set(), null, TimeSpan.Zero, Never);
        await set.Task.WaitAsync(Patience, Cancel);
        await Task.Delay(3 * Soon, _clock, Cancel).WaitAsync(Patience, Cancel);

        Assert.Equal(["first", "second"], calls);
        Assert.False(disposed.Change(Soon, Never));

        void Set()
        {
            second.Change(TimeSpan.Zero, Never);
            stopped.Change(Soon, Soon);
            disposed.Change(Soon, Soon);
            first.Change(Soon, TimeSpan.Zero);
            second.Change(2 * Soon, Never);
            stopped.Change(Never, Soon);
            disposed.Dispose();
            set.SetResult();
        }
    }

    [Fact]
    public async Task Disposing_ends_only_after_the_callback_that_runs()
    {
        var disposal = new TaskCompletionSource<(Task Ended, bool WasEarly)>(TaskCreationOptions.RunContinuationsAsynchronously);
        ITimer? timer = null;
        timer = _clock.CreateTimer(_ => Dispose(), null, Never, Never);
        timer.Change(TimeSpan.Zero, Soon);

        (Task ended, bool wasEarly) = await disposal.Task.WaitAsync(Patience, Cancel);
        Assert.False(wasEarly);
        await ended.WaitAsync(Patience, Cancel);

        void Dispose()
        {
            Task ending = timer!.DisposeAsync().AsTask();
            disposal.SetResult((ending, ending.IsCompleted));
        }
    }
}
