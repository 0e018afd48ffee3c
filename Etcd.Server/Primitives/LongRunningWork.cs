namespace Etcd.Server.Primitives;

/// <summary>
/// Runs long CPU-bound or disk-bound work on a dedicated thread. The thread pool has one thread per CPU and takes up to a
/// second to replace a blocked one, which would delay requests and heartbeats. In the simulator, which has a synchronization
/// context, the work runs as an event (see <see cref="TaskSource"/>).
/// </summary>
internal static class LongRunningWork
{
    /// <summary>The SDK's tests in virtual time clear this: everything there must run on the pool.</summary>
    public static TaskCreationOptions Options { private get; set; } = TaskCreationOptions.LongRunning | TaskCreationOptions.DenyChildAttach;

    private static TaskScheduler Scheduler =>
        SynchronizationContext.Current is null ? TaskScheduler.Default : TaskScheduler.FromCurrentSynchronizationContext();

    /// <summary>Runs an action.</summary>
    /// <param name="work">The action.</param>
    /// <param name="cancellation">Takes effect before it begins.</param>
    public static Task RunAsync(Action work, CancellationToken cancellation) => RunAsync(
        () =>
        {
            work();
            return true;
        },
        cancellation);

    /// <summary>Runs a function.</summary>
    /// <param name="work">The function.</param>
    /// <param name="cancellation">Takes effect before it begins.</param>
    public static Task<T> RunAsync<T>(Func<T> work, CancellationToken cancellation)
    {
        try
        {
            return Task.Factory.StartNew(work, cancellation, Options, Scheduler);
        }
        catch (TaskSchedulerException)
        {
            // The system cannot create another thread. Run the work on the pool: late is better than never.
            return Task.Factory.StartNew(work, cancellation, Options & ~TaskCreationOptions.LongRunning, Scheduler);
        }
    }
}
