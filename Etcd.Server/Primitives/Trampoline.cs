using System.Runtime.CompilerServices;

namespace Etcd.Server.Primitives;

/// <summary>
/// Runs the steps of a call one after the other on the current thread. Handing a step to the pool wakes a thread, which under
/// light load costs more than the step. A step never runs inside the step that queued it, so that step's locks are released by
/// then, as they would be for the pool.
/// <para>The threads that run trampolines are needed elsewhere: they poll the sockets, or write the log. So code on a
/// trampoline must call <see cref="LeaveAsync"/> before it blocks, waits for the disk, or does work that grows with the
/// store.</para>
/// </summary>
internal static class Trampoline
{
    /// <summary>
    /// After this many steps, the pool takes the rest: they are worth a second thread, and a busy connection must not monopolize
    /// this one.
    /// </summary>
    public const int StepsMax = 32;

    [ThreadStatic]
    private static Steps? s_steps;

    /// <summary>Whether this thread is running a step.</summary>
    public static bool IsRunning => s_steps is { IsRunning: true };

    /// <summary>Runs a step, and then those that it queues. Within another step, it only queues it.</summary>
    public static void Run(Action<object?> step, object? state)
    {
        Steps steps = s_steps ??= new Steps();
        steps.Enqueue(new Step(step, state));
        if (steps.IsRunning)
            return;

        steps.IsRunning = true;
        SynchronizationContext? outer = SynchronizationContext.Current;
        try
        {
            for (int done = 0; done < StepsMax && steps.TryDequeue(out Step next); done++)
            {
                SynchronizationContext.SetSynchronizationContext(null);
                next.Work(next.State);
            }
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(outer);
            steps.IsRunning = false;
            while (steps.TryDequeue(out Step left))
                ThreadPool.UnsafeQueueUserWorkItem(left.Work, left.State, preferLocal: false);
        }
    }

    /// <summary>Queues a step for this thread, if that is running one.</summary>
    /// <returns>False if it is not: the caller must find another thread.</returns>
    public static bool TryQueue(Action<object?> step, object? state)
    {
        if (s_steps is not { IsRunning: true } steps)
            return false;

        steps.Enqueue(new Step(step, state));
        return true;
    }

    /// <summary>Continues on the pool if this thread is running a step, and otherwise synchronously.</summary>
    public static Awaitable LeaveAsync() => new(IsCompleted: !IsRunning, Stays: false);

    /// <summary>Yields, so that the callers up the stack continue first.</summary>
    /// <param name="stays">Whether to continue as a later step of this thread, if that is running one. Otherwise the pool continues.</param>
    public static Awaitable YieldAsync(bool stays) => new(IsCompleted: false, stays);

    /// <summary>The awaitable that moves a continuation to a later step or to the pool.</summary>
    internal readonly record struct Awaitable(bool IsCompleted, bool Stays) : ICriticalNotifyCompletion
    {
        private static readonly Action<object?> Continue = static continuation => ((Action)continuation!)();
        private static readonly Action<object?> ContinueOnPool = static continuation => ThreadPool.UnsafeQueueUserWorkItem(Continue, continuation, preferLocal: false);

        public Awaitable GetAwaiter() => this;

        public void GetResult()
        {
        }

        public void OnCompleted(Action continuation) => ThreadPool.QueueUserWorkItem(Continue, (object?)continuation, preferLocal: false);

        public void UnsafeOnCompleted(Action continuation)
        {
            // Hand the continuation to the pool only after this step. If it finished before the step's callers awaited it, they would
            // continue with its result on this thread.
            if (!TryQueue(Stays ? Continue : ContinueOnPool, continuation))
                ContinueOnPool(continuation);
        }
    }

    private readonly record struct Step(Action<object?> Work, object? State);

    private sealed class Steps : Queue<Step>
    {
        public bool IsRunning { get; set; }
    }
}
