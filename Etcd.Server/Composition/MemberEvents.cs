using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Apply;
using Etcd.Server.Diagnostics;
using Etcd.Server.Leadership;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Quota;
using Etcd.Server.Raft;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Damage;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Upkeep;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Composition;

/// <summary>Handles the events that the store, the state machine and the node raise: it wakes the step that has work, or logs the event.</summary>
/// <remarks>
/// These components need their handler when they are constructed, so they are attached afterward. The store can raise events while it is
/// still being loaded. The node and the background maintenance do not exist then, and do not need to know.
/// </remarks>
internal sealed class MemberEvents(MemberContext context, MemberStorage storage, SlowRequestLog slowRequests) : IMemberEvents
{
    private readonly IMemberHost _host = context.Host;
    private readonly ILogger _log = context.Logger;
    private readonly MemberSettings _settings = context.Settings;
    private StateLog _stateLog = null!;
    private SpaceQuota _quota = null!;
    private LogRelease _release = null!;
    private MemberNode? _node;
    private MemberUpkeep? _upkeep;

    private string Self => storage.MemberId.ToString();

    /// <summary>Must be called before the state is loaded.</summary>
    public void Attach(ReplicatedState state) => (_stateLog, _quota) = (new StateLog(_log, state.Store), state.Quota);

    public void Attach(MemberNode node)
    {
        _release = new LogRelease(_host.Files, storage.Recovered.Wal, _settings.Options.MaxWals);
        _node = node;
    }

    public void Attach(MemberUpkeep upkeep) => _upkeep = upkeep;

    void IMemberEvents.OnLogWork() => _host.Wake(MemberStep.Log);

    void IMemberEvents.OnApplyWork() => _host.Wake(MemberStep.Apply);

    void IStoreEvents.OnDiskWork() => _host.Wake(MemberStep.Store);

    void IStoreEvents.OnHistoryReleased() => _node?.ExpectMaintenance();

    void IStoreEvents.OnDamage(StoreDamage damage) => _upkeep?.OnDamage(damage);

    // A restart cannot read the terms of the entries that a checkpoint or a snapshot has replaced, so they are saved first.
    void IStoreEvents.BeforeCheckpoint() => storage.SaveTerms();

    void IMemberEvents.BeforeSnapshotRecord() => storage.SaveTerms();

    void IStoreEvents.OnCheckpoint(CheckpointMark mark)
    {
        if (_node is null)
            return;

        _release.OnCheckpoint(mark.Index, _node);
        _stateLog.Saved(mark.Index);
    }

    void IStateEvents.OnStoreDiskFull() => MemberLog.DiskFull(_log, storage.Recovered.Store.FolderPath);

    void IStateEvents.OnCompacted(CompactionEnd end) => _stateLog.Compacted(end);

    void IStateEvents.OnStateSwitched(PreparedName state, long replaced, long revision, bool keptLeases) =>
        _stateLog.Switched(state, replaced, revision, keptLeases);

    void IMemberEvents.OnLogProven(LogIndex index)
    {
        if (!_settings.Options.UnsafeNoFsync)
            storage.Recovered.End.Note(index);
    }

    void IMemberEvents.OnSnapshotDiskFull() => MemberLog.DiskFull(_log, storage.Recovered.Snapshots.Directory);

    void IMemberEvents.OnSnapshotInstalling(Snapshot snapshot, LogIndex applied) => _stateLog.Applying(snapshot, applied);

    void IMemberEvents.OnSnapshotInstalled(Snapshot snapshot) => _stateLog.Applied(snapshot);

    void IMemberEvents.OnQuotaExceeded()
    {
        if (_quota.IsIndexFull)
            QuotaLog.IndexFull(_log, _quota.IndexBytes, _quota.IndexBytesMax, MemoryBudget.LimitFor(_quota.IndexBytes));
        else
            QuotaLog.BeyondQuota(_log, _quota.Bytes, HumanBytes.Of(_quota.Bytes), EtcdErrors.NoSpace.Text);
    }

    void IMemberEvents.OnRevokeFailed(LeaseId lease, EtcdError error) => MemberLog.LeaseRevokeFailed(_log, lease.ToString(), error.Text);

    void IMemberEvents.OnOutage(Outage outage) => MemberLog.CannotServe(_log, Self, outage.Cause);

    void IMemberEvents.OnOutageEnded(TimeSpan duration) => MemberLog.ServesAgain(_log, Self, GoDuration.ToText(duration));

    void IMemberEvents.OnFastElection(MemberId leader) => LeadershipLog.FastElection(_log, Self, leader.ToString());

    void IMemberEvents.OnHandover(MemberId target, string cause) => LeadershipLog.HandingOver(_log, Self, target.ToString(), cause);

    void IMemberEvents.OnSlowRequest(in SlowRequest request) => slowRequests.Applied(request);

    void IMemberEvents.OnReadIndexRetried(ulong requestId) =>
        slowRequests.ReadIndexRetried(requestId, _settings.Options.HeartbeatMilliseconds * _settings.Node.ReadRetryTicks);
}
