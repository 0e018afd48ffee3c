using System.Buffers.Binary;
using Etcd.Protocol.Restorepb;
using Etcd.Server.Commands;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Storage.Times;
using Google.Protobuf;

namespace Etcd.Server.Apply;

/// <content>
/// A restore into the running cluster: a prepared state takes the place of all keys and leases, at one entry of the log. Everything else stays: the
/// members, the users, the alarms, the cluster's version. In one mode, so do the leases and their keys (<see cref="KeptLeases"/>).
/// <para>The replicated state has one number for this, the id of the state that the cluster can switch to (<see cref="PreparedState"/>). A state can be
/// used once, a later one takes its place, and it ends when a member joins, because that one does not have it, or turns out to be of etcd or an older
/// version, because no command of a restore gets into the log any more.</para>
/// </content>
internal sealed partial class StateMachine
{
    // The last entry with a command that etcd and older versions lack.
    private LogIndex _lastOwn;
    private ulong _prepared;

    /// <summary>The states that the cluster may switch to.</summary>
    public IPreparedStates Prepared { private get; set; } = IPreparedStates.None;

    /// <summary>The state that the cluster can switch to; zero if there is none. Any thread.</summary>
    public LogIndex PreparedState => new(Volatile.Read(ref _prepared));

    /// <summary>
    /// Receives the state after each entry of a switch, even a refused one, with the revision before it and the entry's time. It disposes the state.
    /// </summary>
    public Action<StateExport, long, long>? AfterSwitch { private get; set; }

    /// <summary>
    /// Whether the state must be saved soon, though little has changed. After a command that older versions lack, so that they can open the folder: they
    /// then need not read the command.
    /// </summary>
    private bool WantsCheckpoint => _store.WantsCheckpoint || _checkpointed < _lastOwn;

    /// <summary>Applies a command of a restore.</summary>
    /// <returns>
    /// The outcome. Its body is the id of the begun preparation, or the revision of the replaced state, in 8 bytes; it is empty if the command was too
    /// late, and had no effect. A switch that keeps leases appends its <see cref="LeaseReport"/>.
    /// </returns>
    private ApplyOutcome Restore(in CommandReader command)
    {
        _lastOwn = _last.Index;
        NeedsMaintenance = true;
        if (command.Field == CommandFields.PrepareState)
        {
            Withdraw();
            Volatile.Write(ref _prepared, _last.Index.Value);
            return Answer((long)_last.Index.Value);
        }

        PreparedName name = RestoreCommands.Read(command.Payload.Span);
        if (name.Id != PreparedState || name.Id == LogIndex.Zero)
            return new ApplyOutcome(_store.WorkingRevision);

        if (CommandFields.IsSwitch(command.Field))
            return SwitchTo(name, keepsLeases: command.Field == CommandFields.SwitchKeepingLeases);

        Withdraw();
        return Answer(_store.WorkingRevision);
    }

    private ApplyOutcome Answer(long number, LeaseReport? report = null)
    {
        byte[] body = [.. new byte[sizeof(long)], .. report?.ToByteArray() ?? []];
        BinaryPrimitives.WriteInt64LittleEndian(body, number);
        return new ApplyOutcome(_store.WorkingRevision, body);
    }

    /// <summary>Gives up the prepared state, if there is one.</summary>
    private void Withdraw()
    {
        LogIndex prepared = PreparedState;
        if (prepared == LogIndex.Zero)
            return;

        // In this order: whoever adds a state looks at the number afterwards.
        Volatile.Write(ref _prepared, 0);
        Prepared.Withdraw(prepared);
    }

    private ApplyOutcome SwitchTo(PreparedName name, bool keepsLeases)
    {
        (PreparedState state, LeaseReport? report) = TakePrepared(name, keepsLeases);
        // What was applied before in this batch belongs to the old state.
        _store.Publish();
        long replaced = _store.WorkingRevision;
        // Clients go on watching at the revision after the last one that they have seen. That one must be compacted, or they would miss the change.
        long revision = Math.Max(replaced, state.Revision) + 2;
        StateImport import = state.Import;
        import.Store.Add(new Revision(revision, 0), isTombstone: false, []);
        Volatile.Write(ref _prepared, 0);
        // Leases before keys: a reader that sees a key must find its lease.
        if (!keepsLeases)
            _leaseRoom.Switch(import.Leases, state.Leased);

        _store.Replace(import.Store, import.FinishedCompact, revision);
        _store.Times.Replace(new TimeRecords(), revision);
        // The disk may have been full for the old state.
        _notBefore = default;
        CompactionProgress.Advance(_store.FinishedCompactRevision);
        _quota.Measure();
        Events.OnStateSwitched(name, replaced, revision, keepsLeases);
        return Answer(replaced, report);
    }

    private (PreparedState State, LeaseReport? Report) TakePrepared(PreparedName name, bool keepsLeases)
    {
        PreparedState? state = null;
        try
        {
            state = Prepared.Take(name);
            return (state, keepsLeases ? KeptLeases.MergeInto(state, _store, _leaseRoom) : null);
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            state?.Import.Store.GiveUp();
            // The other members have the state. As with any lost records, one of them sends its own.
            var lost = new StoreException(
                StoreError.Corrupt, $"the state for the restore cannot be read: {e.Message}", (e as FileSystemException)?.Path ?? name.ToString());
            if (_store.HasDisk)
                _store.ReportDamage(lost);

            throw lost;
        }
    }
}
