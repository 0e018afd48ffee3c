using Etcd.Server.Primitives;

namespace Etcd.Server.Tests;

/// <summary>Goal: steps run one after the other on one thread, none is lost, and none keeps that thread against its will.</summary>
public sealed class TrampolineTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public void A_step_runs_after_the_one_that_queued_it()
    {
        var order = new List<string>();
        Trampoline.Run(
            _ =>
            {
                Trampoline.Run(_ => order.Add("second"), null);
                Assert.True(Trampoline.TryQueue(_ => order.Add("third"), null));
                order.Add("first");
            },
            null);

        Assert.Equal(["first", "second", "third"], order);
        Assert.False(Trampoline.TryQueue(_ => order.Add("late"), null));
    }

    [Fact]
    public async Task Steps_that_never_end_move_to_the_pool()
    {
        var moved = new TaskCompletionSource<int>();
        int steps = 0;
        Trampoline.Run(Again, null);

        Assert.Equal(Trampoline.StepsMax, await moved.Task.WaitAsync(Patience, Cancel));

        void Again(object? state)
        {
            if (!Trampoline.IsRunning)
            {
                moved.SetResult(steps);
                return;
            }

            steps++;
            Trampoline.Run(Again, null);
        }
    }

    [Fact]
    public async Task The_steps_behind_one_that_throws_still_run()
    {
        var ran = new TaskCompletionSource();
        Assert.Throws<IOException>(() => Trampoline.Run(
            _ =>
            {
                Trampoline.Run(_ => ran.SetResult(), null);
                throw new IOException();
            },
            null));

        Assert.False(Trampoline.IsRunning);
        await ran.Task.WaitAsync(Patience, Cancel);
    }

    [Fact]
    public async Task Leaving_continues_on_the_pool_with_the_same_context()
    {
        var local = new AsyncLocal<string>();
        Task<(bool, bool, string?)>? left = null;
        Trampoline.Run(_ => left = LeaveAsync(), null);

        Assert.Equal((false, true, "call"), await left!.WaitAsync(Patience, Cancel));
        Assert.True(LeaveAsync().IsCompleted);

        async Task<(bool, bool, string?)> LeaveAsync()
        {
            local.Value = "call";
            await Trampoline.LeaveAsync();
            return (Trampoline.IsRunning, Thread.CurrentThread.IsThreadPoolThread, local.Value);
        }
    }

    [Fact]
    public void A_synchronization_context_ends_with_its_step()
    {
        SynchronizationContext? outer = SynchronizationContext.Current;
        SynchronizationContext? ofNext = new();
        Trampoline.Run(
            _ =>
            {
                SynchronizationContext.SetSynchronizationContext(new SynchronizationContext());
                Trampoline.Run(_ => ofNext = SynchronizationContext.Current, null);
            },
            null);

        Assert.Null(ofNext);
        Assert.Same(outer, SynchronizationContext.Current);
    }
}
