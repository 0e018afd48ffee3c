using System.IO.Pipelines;
using Etcd.Server.Primitives;

namespace Etcd.Server.Hosting.SocketThread;

/// <summary>Continues the reader of a connection's bytes. If the socket thread has received them and has time, it begins a <see cref="Trampoline"/>.</summary>
/// <param name="otherwise">Kestrel's own scheduler.</param>
/// <param name="load">How much the socket thread has to do.</param>
internal sealed class ReceiveScheduler(PipeScheduler otherwise, SocketThreadLoad load) : StepScheduler(otherwise)
{
    /// <summary>Whether the calling thread is one with which .NET polls sockets.</summary>
    private static bool IsOnSocketThread => Thread.CurrentThread is { IsThreadPoolThread: false, Name: ".NET Sockets" };

    /// <inheritdoc/>
    public override void Schedule(Action<object?> action, object? state)
    {
        if (IsOnSocketThread && !Trampoline.IsRunning && load.Now is var began && load.IsLightAt(began))
        {
            Trampoline.Run(action, state);
            load.CountWork(began);
        }
        else
        {
            base.Schedule(action, state);
        }
    }
}
