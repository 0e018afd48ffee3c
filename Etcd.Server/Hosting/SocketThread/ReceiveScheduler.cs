using System.IO.Pipelines;
using Etcd.Server.Primitives;

namespace Etcd.Server.Hosting.SocketThread;

/// <summary>
/// Schedules the reader of a connection's input. If the socket thread received the bytes and is lightly loaded, the reader runs on
/// that thread, on a new <see cref="Trampoline"/>.
/// </summary>
/// <param name="otherwise">Kestrel's own scheduler.</param>
/// <param name="load">The load of the socket thread.</param>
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
