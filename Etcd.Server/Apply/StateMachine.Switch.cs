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
/// A live restore: a prepared state replaces all keys and leases, at one entry of the log. The members, users, alarms and
/// cluster version are kept. In one mode, so are the leases and their keys (<see cref="LeasePreservingRestore"/>).
/// <para>The replicated state holds one number for this: the ID of the state that the cluster can switch to
/// (<see cref="PreparedState"/>). A prepared state can be used once, and a later one replaces it. It is discarded when a member
/// joins, because that member lacks it. It is also discarded when a member turns out to run etcd, because
/// no restore command may enter the log then.</para>
/// </content>
internal sealed partial class StateMachine
{
    private ulong _prepared;

    /// <summary>The states that the cluster may switch to.</summary>
    public IPreparedStates Prepared { private get; set; } = IPreparedStates.None;

    /// <summary>The state that the cluster can switch to; zero if there is none. Any thread.</summary>
    public LogIndex PreparedState => new(Volatile.Read(ref _prepared));

    /// <summary>
    /// Receives the state after each entry of a switch, even a refused one, with the revision before it and the entry's time. It disposes the state.
    /// </summary>
    public Action<StateExport, long, long>? AfterSwitch { private get; set; }

    /// <summary>Applies a command of a restore.</summary>
    /// <returns>
    /// The outcome. Its body is an 8-byte number: the ID of the new preparation, or the revision of the replaced state. The body is
    /// empty if the command came too late and had no effect. A switch that keeps leases appends its <see cref="LeaseReport"/>.
    /// </returns>
    private ApplyOutcome Restore(in CommandReader command)
    {
        NeedsMaintenance = true;
        if (command.Field == CommandFields.PrepareState)
        {
            DiscardPreparedState();
            Volatile.Write(ref _prepared, _last.Index.Value);
            return Answer((long)_last.Index.Value);
        }

        PreparedStateName name = RestoreCommands.Read(command.Payload.Span);
        if (name.Id != PreparedState || name.Id == LogIndex.Zero)
            return new ApplyOutcome(_store.WorkingRevision);

        if (CommandFields.IsSwitch(command.Field))
            return SwitchTo(name, keepsLeases: command.Field == CommandFields.SwitchKeepingLeases);

        DiscardPreparedState();
        return Answer(_store.WorkingRevision);
    }

    private ApplyOutcome Answer(long number, LeaseReport? report = null)
    {
        byte[] body = [.. new byte[sizeof(long)], .. report?.ToByteArray() ?? []];
        BinaryPrimitives.WriteInt64LittleEndian(body, number);
        return new ApplyOutcome(_store.WorkingRevision, body);
    }

    /// <summary>Discards the prepared state, if there is one.</summary>
    private void DiscardPreparedState()
    {
        LogIndex prepared = PreparedState;
        if (prepared == LogIndex.Zero)
            return;

        // Clear the ID first: a thread that adds a state checks the ID afterwards.
        Volatile.Write(ref _prepared, 0);
        Prepared.Withdraw(prepared);
    }

    private ApplyOutcome SwitchTo(PreparedStateName name, bool keepsLeases)
    {
        (PreparedState state, LeaseReport? report) = TakePrepared(name, keepsLeases);
        // The entries applied earlier in this batch belong to the old state.
        _store.Publish();
        long replaced = _store.WorkingRevision;
        // Clients resume watching at the revision after the last one that they saw. That revision must be compacted, or they would
        // miss the change.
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

    private (PreparedState State, LeaseReport? Report) TakePrepared(PreparedStateName name, bool keepsLeases)
    {
        PreparedState? state = null;
        try
        {
            state = Prepared.Take(name);
            return (state, keepsLeases ? LeasePreservingRestore.MergeInto(state, _store, _leaseRoom) : null);
        }
        catch (Exception e) when (e is IOException or InvalidDataException)
        {
            state?.Import.Store.Discard();
            // The other members have the state. As for any lost records, the repair fetches it from one of them.
            var lost = new StoreException(
                StoreError.Corrupt, $"the state for the restore cannot be read: {e.Message}", (e as FileSystemException)?.Path ?? name.ToString());
            if (_store.HasDisk)
                _store.ReportCorruption(lost);

            throw lost;
        }
    }
}
