using System.Diagnostics.Tracing;

namespace Etcd.Simulation.Checkers;

/// <summary>
/// Nothing of a run may reach the thread pool, where the order is left to chance. .NET queues work there without being asked, for example for a
/// <c>Task.WhenAny</c> over a cancelled <c>Task.Delay</c>. Such work seldom wins its race, so two runs seldom differ; this checker sees it each time.
/// </summary>
internal static class ThreadPoolChecker
{
    public const string Rule = "thread pool";

    private static readonly Lazy<Listener> Listening = new(Listen);

    // The stack of this thread's first call that has queued work.
    [ThreadStatic]
    private static string? t_queued;

    /// <summary>Calls <paramref name="run"/>.</summary>
    /// <exception cref="SimulationFailure">It has queued work.</exception>
    public static void Check(Action run)
    {
        _ = Listening.Value;
        t_queued = null;
        Exception? later = null;
        try
        {
            run();
        }
        catch (Exception e) when (t_queued is not null)
        {
            // The queued work may be its cause, and then the seed would not repeat it.
            later = e;
        }

        if (t_queued is { } stack)
            throw new SimulationFailure(Rule, "work has left the simulator: " + stack.ReplaceLineEndings(" | "), later);
    }

    private static Listener Listen()
    {
        var listener = new Listener();
        // The pool notices a listener only when one of its threads looks for work.
        bool hears = SpinWait.SpinUntil(
            static () => ThreadPool.UnsafeQueueUserWorkItem(static _ => { }, null) && t_queued is not null, Patience);
        return hears ? listener : throw new InvalidOperationException("the thread pool does not report the work that is queued");
    }

    /// <summary>The runtime calls it on the thread that queues the work.</summary>
    private sealed class Listener : EventListener
    {
        private const EventKeywords ThreadPoolKeyword = (EventKeywords)2;

        protected override void OnEventSourceCreated(EventSource eventSource)
        {
            if (eventSource.Name == "System.Diagnostics.Eventing.FrameworkEventSource")
                EnableEvents(eventSource, EventLevel.Verbose, ThreadPoolKeyword);
        }

        protected override void OnEventWritten(EventWrittenEventArgs eventData)
        {
            if (eventData.EventName == "ThreadPoolEnqueueWork")
                t_queued ??= Environment.StackTrace;
        }
    }
}
