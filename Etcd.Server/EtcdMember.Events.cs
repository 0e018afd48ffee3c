using Etcd.Protocol.Errors;
using Etcd.Server.Admission;
using Etcd.Server.Apply;
using Etcd.Server.Leadership;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Quota;
using Etcd.Server.Raft;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Damage;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server;

/// <content>Events that the parts raise: each wakes the step that has work, or is logged for operators.</content>
internal sealed partial class EtcdMember : IMemberEvents
{
    void IMemberEvents.OnLogWork() => _host.Wake(MemberStep.Log);

    void IMemberEvents.OnApplyWork() => _host.Wake(MemberStep.Apply);

    void IStoreEvents.OnDiskWork() => _host.Wake(MemberStep.Store);

    // The store can raise events while the folder is still being opened. The other parts do not exist yet, and need not know.
    void IStoreEvents.OnHistoryReleased() => _node?.ExpectMaintenance();

    void IStoreEvents.OnDamage(StoreDamage damage) => _upkeep?.OnDamage(damage);

    // A restart cannot read the terms of the entries that a checkpoint or a snapshot has replaced, so they are saved first.
    void IStoreEvents.BeforeCheckpoint() => _termsFile.Save(_terms);

    void IMemberEvents.BeforeSnapshotRecord() => _termsFile.Save(_terms);

    void IStoreEvents.OnCheckpoint(CheckpointMark mark)
    {
        if (_node is null)
            return;

        _release.OnCheckpoint(mark.Index, _node);
        _stateLog.Saved(mark.Index);
    }

    void IStateEvents.OnStoreDiskFull() => MemberLog.DiskFull(_log, _recovered.Store.FolderPath);

    void IStateEvents.OnCompacted(CompactionEnd end) => _stateLog.Compacted(end);

    void IStateEvents.OnStateSwitched(PreparedName state, long replaced, long revision, bool keptLeases) =>
        _stateLog.Switched(state, replaced, revision, keptLeases);

    void IMemberEvents.OnLogProven(LogIndex index)
    {
        if (!_options.UnsafeNoFsync)
            _recovered.End.Note(index);
    }

    void IMemberEvents.OnSnapshotDiskFull() => MemberLog.DiskFull(_log, _recovered.Snapshots.Directory);

    void IMemberEvents.OnSnapshotInstalling(Snapshot snapshot, LogIndex applied) => _stateLog.Applying(snapshot, applied);

    void IMemberEvents.OnSnapshotInstalled(Snapshot snapshot) => _stateLog.Applied(snapshot);

    void IMemberEvents.OnQuotaExceeded()
    {
        if (Quota.IsIndexFull)
            QuotaLog.IndexFull(_log, Quota.IndexBytes, Quota.IndexBytesMax, MemoryBudget.LimitFor(Quota.IndexBytes));
        else
            QuotaLog.BeyondQuota(_log, Quota.Bytes, HumanBytes.Of(Quota.Bytes), EtcdErrors.NoSpace.Text);
    }

    void IMemberEvents.OnRevokeFailed(LeaseId lease, EtcdError error) => MemberLog.LeaseRevokeFailed(_log, lease.ToString(), error.Text);

    void IMemberEvents.OnOutage(Outage outage) => MemberLog.CannotServe(_log, MemberId.ToString(), outage.Cause);

    void IMemberEvents.OnOutageEnded(TimeSpan duration) => MemberLog.ServesAgain(_log, MemberId.ToString(), GoDuration.ToText(duration));

    void IMemberEvents.OnFastElection(MemberId leader) => LeadershipLog.FastElection(_log, MemberId.ToString(), leader.ToString());

    void IMemberEvents.OnHandover(MemberId target, string cause) =>
        LeadershipLog.HandingOver(_log, MemberId.ToString(), target.ToString(), cause);

    void IMemberEvents.OnSlowRequest(in SlowRequest request) => _slow.Applied(request);

    void IMemberEvents.OnReadIndexRetried(ulong requestId) =>
        _slow.ReadIndexRetried(requestId, _options.HeartbeatMilliseconds * _settings.Node.ReadRetryTicks);
}
