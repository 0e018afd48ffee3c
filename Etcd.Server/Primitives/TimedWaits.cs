using System.Runtime.CompilerServices;

namespace Etcd.Server.Primitives;

internal static class TimedWaits
{
    /// <summary>Waits until a task ends, the time is up or the wait is cancelled. It throws nothing: the caller looks at the task and the token.</summary>
    /// <remarks>
    /// <c>Task.WhenAny</c> over a <c>Task.Delay</c> does the same, but a cancelled delay tells it through the thread pool, which a simulated member must
    /// not use.
    /// </remarks>
    public static ConfiguredTaskAwaitable WaitAtMostAsync(this Task task, TimeSpan limit, TimeProvider clock, CancellationToken cancellation) =>
        task.WaitAsync(limit, clock, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing | ConfigureAwaitOptions.ContinueOnCapturedContext);
}
