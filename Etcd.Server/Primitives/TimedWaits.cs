using System.Runtime.CompilerServices;

namespace Etcd.Server.Primitives;

internal static class TimedWaits
{
    /// <summary>
    /// Waits until a task ends, the timeout elapses or the wait is cancelled, and does not throw in any of these cases. A loop must
    /// check the token itself, because it may continue inside the cancelling call, before other tasks have seen the cancellation.
    /// </summary>
    /// <remarks>
    /// Use it instead of <c>Task.WhenAny</c> over a <c>Task.Delay</c>. A cancelled delay goes through the thread pool, which a
    /// simulated member must not use.
    /// </remarks>
    public static ConfiguredTaskAwaitable WaitAtMostAsync(this Task task, TimeSpan limit, TimeProvider clock, CancellationToken cancellation) =>
        task.WaitAsync(limit, clock, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);

    /// <summary>For asynchronous code that the simulator runs: <see cref="CancellationTokenSource.CancelAsync"/> goes through the thread pool.</summary>
    public static void CancelInline(this CancellationTokenSource source) => source.Cancel();
}
