using Etcd.Server.Apply;
using Etcd.Server.Primitives;
using Etcd.Server.Quota;
using Etcd.Server.Raft;
using Etcd.Server.Storage;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Diagnostics;

/// <summary>
/// Logs the changes of the state as a whole, with the texts and field names of etcd that operators and their tools search for. What etcd calls a
/// snapshot on the disk is a checkpoint of the store here.
/// </summary>
internal sealed partial class StateChangeLogger(ILogger log, MvccStore store)
{
    private ulong _saved;

    /// <summary>Logs that a checkpoint is durable.</summary>
    public void Saved(LogIndex index)
    {
        Volatile.Write(ref _saved, index.Value);
        SavedSnapshot(log, index.Value);
    }

    /// <summary>Logs that the leader's snapshot is about to replace the state.</summary>
    public void Applying(Snapshot snapshot, LogIndex applied) =>
        ApplyingSnapshot(log, Volatile.Read(ref _saved), applied.Value, snapshot.Index.Value, snapshot.Term.Value);

    /// <summary>Logs that it has replaced the state.</summary>
    public void Applied(Snapshot snapshot) =>
        AppliedSnapshot(log, Volatile.Read(ref _saved), snapshot.Index.Value, snapshot.Index.Value, snapshot.Term.Value);

    /// <summary>Logs that a compaction has finished.</summary>
    public void Compacted(CompletedCompaction end)
    {
        uint hash = store.CompactionHashes.LastOrDefault(h => h.Revision == end.Revision).Hash;
        long size = store.SizeBytes;
        long used = store.SizeInUseBytes;
        FinishedCompaction(log, end.Revision, GoDuration.ToText(end.Took), end.Dropped, hash, size, HumanBytes.Of(size), used, HumanBytes.Of(used));
    }

    /// <summary>Logs that a prepared state has replaced the keys.</summary>
    public void Switched(PreparedStateName state, long replaced, long revision, bool keptLeases)
    {
        if (keptLeases)
            SwitchedKeepingLeases(log, state.Id.Value, state.Sha256, replaced, revision);
        else
            SwitchedState(log, state.Id.Value, state.Sha256, replaced, revision);
    }

    [LoggerMessage(1070, LogLevel.Information, "saved snapshot to disk")]
    private static partial void SavedSnapshot(ILogger log, ulong snapshotIndex);

    [LoggerMessage(1071, LogLevel.Information, "applying snapshot")]
    private static partial void ApplyingSnapshot(
        ILogger log, ulong currentSnapshotIndex, ulong currentAppliedIndex, ulong incomingLeaderSnapshotIndex, ulong incomingLeaderSnapshotTerm);

    [LoggerMessage(1072, LogLevel.Information, "applied snapshot")]
    private static partial void AppliedSnapshot(
        ILogger log, ulong currentSnapshotIndex, ulong currentAppliedIndex, ulong incomingLeaderSnapshotIndex, ulong incomingLeaderSnapshotTerm);

    [LoggerMessage(1073, LogLevel.Information, "finished scheduled compaction")]
    private static partial void FinishedCompaction(
        ILogger log, long compactRevision, string took, long numberOfKeysCompacted, uint hash,
        long currentDbSizeBytes, string currentDbSize, long currentDbSizeInUseBytes, string currentDbSizeInUse);

    [LoggerMessage(1074, LogLevel.Warning, "restored a snapshot: all keys and leases were replaced")]
    private static partial void SwitchedState(ILogger log, ulong preparedId, string sha256, long replacedRevision, long revision);

    [LoggerMessage(1075, LogLevel.Warning, "restored a snapshot: the current leases and their keys were kept")]
    private static partial void SwitchedKeepingLeases(ILogger log, ulong preparedId, string sha256, long replacedRevision, long revision);
}
