using System.Collections.Concurrent;
using Etcd.Server.Primitives;

namespace Etcd.Server.Tests;

/// <summary>Where work runs that takes long.</summary>
public sealed class LongRunningWorkTests
{
    [Fact]
    public async Task Long_work_leaves_the_threads_of_the_pool_to_requests() =>
        Assert.False(await LongRunningWork.RunAsync(static () => Thread.CurrentThread.IsThreadPoolThread, TestContext.Current.CancellationToken));

    [Fact]
    public async Task Simulation_controls_when_long_work_runs()
    {
        var events = new Events();
        SynchronizationContext? before = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(events);
        Task<int> work = LongRunningWork.RunAsync(static () => Environment.CurrentManagedThreadId, TestContext.Current.CancellationToken);
        SynchronizationContext.SetSynchronizationContext(before);

        Assert.False(work.IsCompleted);
        int thread = Environment.CurrentManagedThreadId;
        events.RunAll();
        Assert.Equal(thread, await work);
    }

    private sealed class Events : SynchronizationContext
    {
        private readonly ConcurrentQueue<Action> _posted = new();

        public override void Post(SendOrPostCallback d, object? state) => _posted.Enqueue(() => d(state));

        public void RunAll()
        {
            while (_posted.TryDequeue(out Action? next))
                next();
        }
    }
}
