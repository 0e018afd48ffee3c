using Etcd.Protocol.Errors;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Apply;

/// <summary>Exports the whole state between two batches of entries. Only for the thread inside <see cref="ApplyLoop"/>.</summary>
internal sealed class StateExporter(NodeSharedState shared)
{
    private readonly NodeDependencies _dependencies = shared.Dependencies;
    private readonly ExportRequests _requests = shared.Exports;
    private readonly ApplyProgress _progress = shared.Progress;

    /// <summary>Serves one request for the state.</summary>
    /// <returns>Whether there was any.</returns>
    public bool ExportState()
    {
        if (_progress.IsCorrupt)
        {
            _requests.FailCopies(EtcdErrors.Corrupt);
            return false;
        }

        LogIndex applied = _progress.Applied;
        Term term = _progress.AppliedTerm;
        if (_requests.TryTakeCopy(out TaskCompletionSource<ISnapshotContent>? copy))
        {
            ISnapshotContent state = _dependencies.State.Export(applied, term);
            if (!copy.TrySetResult(state))
                state.Dispose();

            return true;
        }

        if (!_requests.TryTakeMessage(out Message message))
            return false;

        Invariant.Check(message.Snapshot is { } asked && asked.Index <= applied, "what is sent is not older than what raft counts on");
        ISnapshotContent content = _dependencies.State.Export(applied, term);
        var snapshot = new Snapshot(applied, term, _dependencies.State.Configuration, _dependencies.State.MembershipData);
        _dependencies.Peers.SendSnapshot(message with { Snapshot = snapshot }, content);
        return true;
    }
}
