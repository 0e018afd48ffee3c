namespace Etcd.Server.Primitives;

/// <summary>
/// Runs work that keeps a processor or the disk busy for long, on a thread of its own. The pool has a thread for each processor and takes up to a second to
/// notice that one is missing; requests and heartbeats would wait for that. In the simulator, which has a synchronization context, the work is an event
/// (see <see cref="TaskSource"/>).
/// </summary>
internal static class LongWork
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
            // The system allows no further thread. It is done later rather than not at all.
            return Task.Factory.StartNew(work, cancellation, Options & ~TaskCreationOptions.LongRunning, Scheduler);
        }
    }
}
