using System.IO.Pipelines;
using Etcd.Server.Primitives;

namespace Etcd.Server.Hosting.SocketThread;

/// <summary>Continues the reader of a connection's bytes. If the socket thread has received them and has time, it begins a <see cref="Trampoline"/>.</summary>
/// <param name="otherwise">Kestrel's own scheduler.</param>
/// <param name="load">How much the socket thread has to do.</param>
internal sealed class ReceiveScheduler(PipeScheduler otherwise, SocketThreadLoad load) : StepScheduler(otherwise)
{
    /// <summary>.NET's name for the thread.</summary>
    public const string ThreadName = ".NET Sockets";

    /// <inheritdoc/>
    public override void Schedule(Action<object?> action, object? state)
    {
        bool mayBegin = Thread.CurrentThread is { IsThreadPoolThread: false, Name: ThreadName } && !Trampoline.IsRunning;
        if (mayBegin && load.Now is var began && load.IsLightAt(began))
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
