using Etcd.Server.Node;
using Etcd.Server.Primitives;

namespace Etcd.Server.Hosting;

/// <summary>Completes requests on the thread pool, where Kestrel runs too; short ones on the thread that has applied or confirmed them.</summary>
internal sealed class ThreadPoolCompletions : ICompletionScheduler
{
    /// <inheritdoc/>
    public void Post(IThreadPoolWorkItem work) => ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false);

    /// <inheritdoc/>
    public void RunInline(IThreadPoolWorkItem work) => Trampoline.Run(static work => ((IThreadPoolWorkItem)work!).Execute(), work);
}
