using System.Runtime.CompilerServices;

namespace Etcd.Server.Primitives;

internal static class TimedWaits
{
    /// <summary>
    /// Waits until a task ends, the time is up or the wait is cancelled, and throws for none of these. A loop must look at the token itself: it may
    /// continue inside of the cancelling call, before other tasks have learned of it.
    /// </summary>
    /// <remarks>
    /// Use it instead of <c>Task.WhenAny</c> over a <c>Task.Delay</c>. A cancelled delay goes through the thread pool, which a simulated member must not use.
    /// </remarks>
    public static ConfiguredTaskAwaitable WaitAtMostAsync(this Task task, TimeSpan limit, TimeProvider clock, CancellationToken cancellation) =>
        task.WaitAsync(limit, clock, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

    /// <summary>For asynchronous code that the simulator runs: <see cref="CancellationTokenSource.CancelAsync"/> goes through the thread pool.</summary>
    public static void CancelInline(this CancellationTokenSource source) => source.Cancel();
}
