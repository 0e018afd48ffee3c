using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Apply;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Diagnostics;
using Etcd.Server.Leadership;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Quota;
using Etcd.Server.Raft;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Corruption;
using Etcd.Server.Storage.Disk;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Composition;

/// <summary>Handles the events that the store, the state machine and the node raise: it wakes the step that has work, or logs the event.</summary>
/// <remarks>
/// These components need their handler when they are constructed, so they are attached afterward. The store can raise events while it is
/// still being loaded. The node and the background maintenance do not exist then, and do not need to know.
/// </remarks>
internal sealed class MemberEvents(MemberContext context, MemberStorage storage, SlowRequestLogger slowRequests) : IMemberEvents
{
    private readonly IMemberHost _host = context.Host;
    private readonly ILogger _log = context.Logger;
    private readonly MemberSettings _settings = context.Settings;
    private StateChangeLogger _stateChangeLogger = null!;
    private SpaceQuota _quota = null!;
    private LogRetention _release = null!;
    private MemberNode? _node;
    private BackgroundMaintenance? _maintenance;
    private ArchiveWriter? _archive;

    private string Self => storage.MemberId.ToString();

    /// <summary>Must be called before the state is loaded.</summary>
    public void Attach(ReplicatedState state) => (_stateChangeLogger, _quota) = (new StateChangeLogger(_log, state.Store), state.Quota);

    public void Attach(MemberNode node)
    {
        _release = new LogRetention(_host.Files, storage.Recovered.Wal, _settings.Options.MaxWals);
        _node = node;
    }

    public void Attach(BackgroundMaintenance maintenance) => _maintenance = maintenance;

    public void Attach(ArchiveWriter? archive) => _archive = archive;

    void IMemberEvents.OnLogWork() => _host.Wake(MemberStep.Log);

    void IMemberEvents.OnApplyWork() => _host.Wake(MemberStep.Apply);

    void IStoreEvents.OnDiskWork() => _host.Wake(MemberStep.Store);

    void IStoreEvents.OnHistoryReleased() => _node?.ExpectMaintenance();

    void IStoreEvents.OnCorruption(StoreCorruption damage) => _maintenance?.OnCorruption(damage);

    // A restart cannot read the terms of the entries that a checkpoint or a snapshot has replaced, so they are saved first.
    void IStoreEvents.BeforeCheckpoint() => storage.SaveTerms();

    void IMemberEvents.BeforeSnapshotRecord() => storage.SaveTerms();

    void IStoreEvents.OnCheckpoint(CheckpointMark mark)
    {
        if (_node is null)
            return;

        _release.OnCheckpoint(mark.Index, _node);
        _stateChangeLogger.Saved(mark.Index);
    }

    void IStateEvents.OnStoreDiskFull() => MemberLogMessages.DiskFull(_log, storage.Recovered.Store.FolderPath);

    void IStateEvents.OnCompacted(CompletedCompaction end) => _stateChangeLogger.Compacted(end);

    void IStateEvents.OnStateSwitched(PreparedStateName state, long replaced, long revision, bool keptLeases) =>
        _stateChangeLogger.Switched(state, replaced, revision, keptLeases);

    void IMemberEvents.OnLogDurable(LogIndex index)
    {
        if (!_settings.Options.UnsafeNoFsync)
            storage.Recovered.End.Record(index);
    }

    void IMemberEvents.OnSnapshotDiskFull() => MemberLogMessages.DiskFull(_log, storage.Recovered.Snapshots.Directory);

    void IMemberEvents.OnSnapshotInstalling(Snapshot snapshot, LogIndex applied)
    {
        // Inherit only now that the snapshot is durable. After a restart with the lineage but an older term, the member would conclude that a
        // recovery had left it behind.
        _archive?.InheritLineage(snapshot.SenderLineage);
        _stateChangeLogger.Applying(snapshot, applied);
    }

    void IMemberEvents.OnSnapshotInstalled(Snapshot snapshot) => _stateChangeLogger.Applied(snapshot);

    void IMemberEvents.OnQuotaExceeded()
    {
        if (_quota.IsIndexFull)
            QuotaLogMessages.IndexFull(_log, _quota.IndexBytes, _quota.IndexBytesMax, MemoryBudget.LimitFor(_quota.IndexBytes));
        else
            QuotaLogMessages.BeyondQuota(_log, _quota.Bytes, HumanBytes.Of(_quota.Bytes), EtcdErrors.NoSpace.Text);
    }

    void IMemberEvents.OnRevokeFailed(LeaseId lease, EtcdError error) => MemberLogMessages.LeaseRevokeFailed(_log, lease.ToString(), error.Text);

    void IMemberEvents.OnOutage(Outage outage) => MemberLogMessages.CannotServe(_log, Self, outage.Cause);

    void IMemberEvents.OnOutageEnded(TimeSpan duration) => MemberLogMessages.ServesAgain(_log, Self, GoDuration.ToText(duration));

    void IMemberEvents.OnFastElection(MemberId leader) => LeadershipLogMessages.FastElection(_log, Self, leader.ToString());

    void IMemberEvents.OnHandover(MemberId target, string cause) => LeadershipLogMessages.HandingOver(_log, Self, target.ToString(), cause);

    void IMemberEvents.OnSlowRequest(in SlowRequest request) => slowRequests.Applied(request);

    void IMemberEvents.OnReadIndexRetried(ulong requestId) =>
        slowRequests.ReadIndexRetried(requestId, _settings.Options.HeartbeatMilliseconds * _settings.Node.ReadRetryTicks);
}
