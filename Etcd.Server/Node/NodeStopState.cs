using Etcd.Protocol.Errors;
using Etcd.Server.Primitives;

namespace Etcd.Server.Node;

/// <summary>Whether and why a node has stopped. Thread-safe.</summary>
internal sealed class NodeStopState
{
    private readonly TaskCompletionSource _failed = TaskSource.New();
    private readonly TaskCompletionSource _removed = TaskSource.New();
    private EtcdError? _reason;

    /// <summary>The error for requests once the node has stopped; null while it runs.</summary>
    public EtcdError? Reason => Volatile.Read(ref _reason);

    public Task Failed => _failed.Task;

    public Task Removed => _removed.Task;

    /// <summary>Marks the node as stopped.</summary>
    /// <returns>False if it was already.</returns>
    public bool TryStop(EtcdError why) => Interlocked.CompareExchange(ref _reason, why, null) is null;

    public void SetFailed(Exception why) => _failed.TryFail(why);

    public void SetRemoved() => _removed.TrySetResult();
}
