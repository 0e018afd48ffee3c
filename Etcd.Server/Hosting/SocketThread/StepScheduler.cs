using System.IO.Pipelines;
using Etcd.Server.Primitives;
using Microsoft.AspNetCore.Http.Features;

namespace Etcd.Server.Hosting.SocketThread;

/// <summary>Takes the place of one of Kestrel's schedulers: what a step of a <see cref="Trampoline"/> schedules stays on its thread.</summary>
/// <param name="otherwise">Kestrel's own.</param>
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
