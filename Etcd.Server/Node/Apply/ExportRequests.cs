using System.Diagnostics.CodeAnalysis;
using Etcd.Protocol.Errors;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Apply;

/// <summary>
/// Requests for the whole state: from callers of this member, and from raft for members that are too far behind for the log. Thread-safe.
/// </summary>
internal sealed class ExportRequests(ApplyProgress progress, NodeStopState end, IMemberEvents events)
{
    private readonly CountedQueue<Message> _messages = new();
    private readonly CountedQueue<TaskCompletionSource<ISnapshotContent>> _copies = new();

    public bool HasAny => !_copies.IsEmpty || (!_messages.IsEmpty && !progress.IsCorrupt);

    /// <summary>Requests a state, to be sent with this message.</summary>
    public void Add(in Message message)
    {
        _messages.Enqueue(message);
        events.OnApplyWork();
    }

    /// <summary>Requests a state for the caller, who disposes it.</summary>
    public Task<ISnapshotContent> ExportAsync()
    {
        TaskCompletionSource<ISnapshotContent> copy = TaskSource.New<ISnapshotContent>();
        _copies.Enqueue(copy);
        if (end.Reason is { } stopped)
        {
            // A concurrent stop may have missed this request.
            FailCopies(stopped);
        }

        events.OnApplyWork();
        return copy.Task;
    }

    public bool TryTakeMessage(out Message message) => _messages.TryDequeue(out message);

    public bool TryTakeCopy([NotNullWhen(true)] out TaskCompletionSource<ISnapshotContent>? copy) => _copies.TryDequeue(out copy);

    public void FailCopies(EtcdError why)
    {
        while (_copies.TryDequeue(out TaskCompletionSource<ISnapshotContent>? copy))
            copy.TryFail(why.ToException());
    }
}
