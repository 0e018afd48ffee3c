using Etcd.Protocol.Errors;
using Etcd.Protocol.Membershippb;
using Etcd.Server.Admission;
using Etcd.Server.Alarms;
using Etcd.Server.Auth;
using Etcd.Server.Auth.Permissions;
using Etcd.Server.Commands;
using Etcd.Server.Lease;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Quota;
using Etcd.Server.Raft;
using Etcd.Server.Storage;

namespace Etcd.Server.Apply;

/// <summary>
/// The replicated state: store, leases, membership, alarms and users, and the effect of each command on them. Every entry is
/// applied, even if it is refused or changes nothing, so that all members stay at the same position.
/// <para>Checks run in etcd's order: raised alarms may refuse the command; then the permissions of its user; then the quota, which
/// differs per member, so it is checked but never refuses the command.</para>
/// </summary>
internal sealed partial class StateMachine : IStateMachine
{
    private readonly MvccStore _store;
    private readonly ClusterState _cluster;
    private readonly KvApplier _kv;
    private readonly LeaseManager _leaseRoom;
    private readonly LeaseApplier _leases;
    private readonly MembershipApplier _membership;
    private readonly AlarmApplier _alarms;
    private readonly AlarmGate _gate;
    private readonly AuthApplier _auth;
    private readonly PermissionGate _permissions;
    private readonly SpaceQuota _quota;
    private int _unmeasuredBytes;

    /// <summary>Connects the parts.</summary>
    /// <param name="store">The key-value store.</param>
    /// <param name="leases">The leases.</param>
    /// <param name="cluster">The members.</param>
    /// <param name="learnersMax">The limit of learners; the same on all members (--max-learners).</param>
    /// <param name="quota">This member's quota; null for none.</param>
    /// <param name="auth">Users and roles; null for a store without tokens.</param>
    public StateMachine(
        MvccStore store,
        LeaseManager leases,
        ClusterState cluster,
        int learnersMax = Limits.LearnersMax,
        SpaceQuota? quota = null,
        AuthStore? auth = null)
    {
        Auth = auth ?? new AuthStore();
        _store = store;
        _cluster = cluster;
        _leaseRoom = leases;
        _membership = new MembershipApplier(cluster, learnersMax);
        _kv = new KvApplier(store, leases);
        _leases = new LeaseApplier(leases, _kv, () => _store.WorkingRevision);
        _alarms = new AlarmApplier(Alarms, () => _store.WorkingRevision);
        _gate = new AlarmGate(Alarms);
        _auth = new AuthApplier(Auth, () => _store.WorkingRevision);
        _permissions = new PermissionGate(Auth, leases);
        _quota = quota ?? new SpaceQuota(store, bytes: -1);
    }

    /// <inheritdoc/>
    public Func<ulong, Reservation?> Awaiting { private get; set; } = static _ => Reservation.Within(long.MaxValue);

    /// <inheritdoc/>
    public bool NeedsMaintenance
    {
        get => field || !_defragmentsAsked.IsEmpty || !_toWriteAgain.IsEmpty || _store.HasFilesToClose;
        private set;
    }

    /// <summary>Limits the share of time for <see cref="Maintain"/>; null for no limit.</summary>
    public BackgroundWorkThrottle? Throttle { get; init; }

    public IStateEvents Events { get; init; } = IStateEvents.None;

    /// <summary>Records compaction durations; may be null.</summary>
    public CompactionMetrics? CompactionMetrics { get; init; }

    /// <summary>Tracks who writes to the cluster; may be null. It has no effect on the state.</summary>
    public ClusterWriters? Writers { get; init; }

    public AlarmStore Alarms { get; } = new();

    public AuthStore Auth { get; }

    public StoreMetrics Metrics => _kv.Metrics;

    public CompactionProgress CompactionProgress { get; } = new();

    /// <inheritdoc/>
    public ApplyOutcome? Apply(in Entry entry, out ulong requestId)
    {
        requestId = 0;
        Remember(entry);
        // A new leader's first entry is empty.
        if (entry.Data.IsEmpty)
            return null;

        var command = CommandReader.Read(entry.Data);
        requestId = command.RequestId;
        long before = _store.WorkingRevision;
        ApplyOutcome? outcome = Admit(command);
        long revision = _store.WorkingRevision;
        _store.Times.Note(revision, hasChanged: revision != before, command.Second);
        if (AfterSwitch is not null && CommandFields.IsSwitch(command.Field))
            AfterSwitch(ExportApplied(), before, command.Second);

        return outcome;
    }

    /// <summary>Applies the next entry of a stored log. No client waits for its outcome, and no Raft node for its membership change.</summary>
    public void Replay(in Entry entry)
    {
        if (entry.Type == EntryType.ConfChange)
            ApplyConfChange(entry, out _, out _);
        else
            Apply(entry, out _);
    }

    /// <inheritdoc/>
    public ApplyOutcome ApplyConfChange(in Entry entry, out ulong requestId, out ConfChange change)
    {
        Remember(entry);
        var command = ConfChangeCommand.Decode(entry.Data.Span);
        requestId = command.RequestId;
        EtcdError? refusal = _membership.Apply(command);
        change = new ConfChange(command.Kind, refusal is null ? command.Id : MemberId.None);
        if (refusal is null && command.AddsMember)
            DiscardPreparedState();

        return refusal is null ? new ApplyOutcome(_store.WorkingRevision) : new ApplyOutcome(refusal, _store.WorkingRevision);
    }

    /// <inheritdoc/>
    public void Publish(LogIndex applied)
    {
        _store.Publish();
        CheckpointIfDue();
    }

    /// <inheritdoc/>
    public void Abandon()
    {
        _store.Abandon();
        // Work on files is no longer undone, and the repair may be waiting for some.
        EndDefragments(static d => d.TryFail(new IOException(CorruptText)));
    }

    /// <inheritdoc/>
    public TimeSpan Maintain()
    {
        StoreWork work = MaintainStore();
        NeedsMaintenance = work != StoreWork.None || UsesDisk;
        CompactionProgress.Advance(_store.FinishedCompactRevision);
        if (work == StoreWork.None)
            _quota.Measure();

        return work switch
        {
            StoreWork.Worked => TimeSpan.Zero,
            StoreWork.Waiting => TimeSpan.FromMilliseconds(1),
            _ => UsesDisk ? DiskPoll : Timeout.InfiniteTimeSpan,
        };
    }

    /// <summary>
    /// Does the background work on the calling thread, between two batches: writes to the disk, and drops compacted versions.
    /// </summary>
    public void MaintainInline()
    {
        while (_store.RunDiskOnce() || ((NeedsMaintenance || IsBacklogged) && Maintain() == TimeSpan.Zero) || IsBacklogged)
        {
        }
    }

    private ApplyOutcome? Admit(in CommandReader command)
    {
        if ((_gate.Refuse(command) ?? _permissions.Refuse(command)) is { } refusal)
            return new ApplyOutcome(refusal, _store.WorkingRevision);

        if (!command.User.IsEmpty && command.Field is CommandFields.Put or CommandFields.Txn or CommandFields.LeaseGrant)
            Writers?.Note(_permissions.CallerOf(command).Username, command.Payload.Length);

        bool fits = _quota.HasSpaceFor(command);
        ApplyOutcome? outcome = Apply(command);
        if ((_unmeasuredBytes += command.Payload.Length) >= Limits.QuotaMeasureBytes)
        {
            _unmeasuredBytes = 0;
            _quota.Measure();
        }

        // Only writes that add to the state stop a member: deleting must stay possible.
        if (!fits)
            _quota.RequireFit();

        return fits || outcome is not { Error: null } ? outcome : ApplyOutcome.BeyondQuota(outcome);
    }

    private long RetryBytes => Math.Clamp(_store.Budget.QueueBytes, 2 * Limits.RememberedResponseBytesMax, Limits.RememberedResponsesBytesMax);

    // The retry of a write may come to any member.
    private Reservation? ResponseMemory(in CommandReader command) =>
        Awaiting(command.RequestId) ?? (command.Retryable is null ? null : Reservation.Within(RetryBytes));

    private ApplyOutcome? Apply(in CommandReader command)
    {
        switch (command.Field)
        {
            case CommandFields.Put:
                return _kv.Put(command.Payload);
            case CommandFields.DeleteRange:
                return _kv.DeleteRange(command.Payload, ResponseMemory(command));
            case CommandFields.Txn:
                return _kv.Txn(command.Payload, ResponseMemory(command));
            case CommandFields.Compaction:
                NeedsMaintenance = true;
                return _kv.Compact(command.Payload);
            case CommandFields.LeaseGrant:
                return _leases.Grant(command.Payload, command.Second);
            case CommandFields.LeaseRevoke:
                return _leases.Revoke(command.Payload);
            case CommandFields.Alarm:
                return _alarms.Apply(command.Payload);
            case CommandFields.LeaseCheckpoint:
                return _leases.Checkpoint(command.Payload, command.Second);
            case CommandFields.ClusterVersionSet:
                _cluster.SetVersion(ClusterVersionSetRequest.Parser.ParseKnown(command.Payload.Span).Ver);
                return new ApplyOutcome(_store.WorkingRevision);
            case CommandFields.ClusterMemberAttrSet:
                if (!AttributesCommand.Apply(command.Payload.Span, _cluster))
                    DiscardPreparedState();

                return new ApplyOutcome(_store.WorkingRevision);
            case CommandFields.DowngradeInfoSet:
                DowngradeInfoSetRequest downgrade = DowngradeInfoSetRequest.Parser.ParseKnown(command.Payload.Span);
                _cluster.SetDowngrade(downgrade.Enabled ? new Downgrade(downgrade.Ver) : Downgrade.None);
                return new ApplyOutcome(_store.WorkingRevision);
            case CommandFields.SwitchState or CommandFields.SwitchKeepingLeases or CommandFields.WithdrawState or CommandFields.PrepareState:
                return Restore(command);
            case LegacyRequest.MethodField:
                // Only etcd writes these.
                DiscardPreparedState();
                LegacyRequest.Apply(command.Payload.Span, _cluster);
                return new ApplyOutcome(_store.WorkingRevision);
            default:
                if (CommandFields.ChangesUsers(command.Field))
                {
                    // Permission changes are visible immediately; publish first, so that new permissions never apply to older data.
                    _store.Publish();
                }

                if (_auth.Apply(command, _last.Index) is { } outcome)
                    return outcome;

                // Written by a newer version. A member that cannot apply it must not pretend that it did.
                Invariant.Check(command.Field == 0, $"the log holds only commands that this version knows, not field {command.Field}");
                return null;
        }
    }
}
