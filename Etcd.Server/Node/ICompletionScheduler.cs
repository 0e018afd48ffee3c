namespace Etcd.Server.Node;

/// <summary>
/// Runs the continuations of completed requests: not inside the step that completed them, because they are the callers'
/// code. The host uses the thread pool; the simulator runs them in an order of its own.
/// </summary>
internal interface ICompletionScheduler
{
    /// <summary>Runs a work item soon, on a thread that only the item itself can block.</summary>
    void Post(IThreadPoolWorkItem work);

    /// <summary>
    /// As <see cref="Post"/>, for work that may run on a <see cref="Primitives.Trampoline"/>. The host may run it immediately.
    /// </summary>
    void RunInline(IThreadPoolWorkItem work) => Post(work);
}
