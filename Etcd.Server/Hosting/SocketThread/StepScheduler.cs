using System.IO.Pipelines;
using Etcd.Server.Primitives;
using Microsoft.AspNetCore.Http.Features;

namespace Etcd.Server.Hosting.SocketThread;

/// <summary>
/// Replaces one of Kestrel's schedulers, so that work scheduled by a step of a <see cref="Trampoline"/> stays on that thread.
/// </summary>
/// <param name="otherwise">Kestrel's own scheduler.</param>
internal class StepScheduler(PipeScheduler otherwise) : PipeScheduler
{
    /// <inheritdoc/>
    public override void Schedule(Action<object?> action, object? state)
    {
        // With a request as the state, Kestrel cancels its token. That continues whatever waits for it, in any service.
        if (state is not IFeatureCollection && Trampoline.TryQueue(action, state))
            return;

        if (otherwise == ThreadPool)
        {
            // As a pipe does with the pool's own scheduler: this allocates nothing.
            System.Threading.ThreadPool.UnsafeQueueUserWorkItem(action, state, preferLocal: false);
        }
        else
        {
            otherwise.Schedule(action, state);
        }
    }
}
