namespace Etcd.Server.Node;

/// <summary>Runs a method as a work item of <see cref="ICompletionScheduler"/>.</summary>
/// <param name="work">The method. It must not throw.</param>
internal sealed class WorkItem(Action work) : IThreadPoolWorkItem
{
    /// <inheritdoc/>
    public void Execute() => work();
}
