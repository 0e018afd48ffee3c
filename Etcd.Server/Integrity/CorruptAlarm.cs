using Etcd.Protocol.Errors;
using Etcd.Server.Alarms;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;

namespace Etcd.Server.Integrity;

/// <summary>
/// Raises and disarms this member's CORRUPT alarm. The alarm is raised when the store cannot be repaired. After a repair it is
/// disarmed, whichever member raised it, because the corrupt data is gone. That happens only once the hashes show that the new data
/// equals that of most members, and no comparable member has different data. One caller at a time.
/// </summary>
internal sealed class CorruptAlarm(RepairDependencies dependencies)
{
    private readonly RaisedAlarm _alarm = new(dependencies.Self, AlarmKind.Corrupt);
    private readonly string _self = dependencies.Self.ToString();
    private Task _raising = Task.CompletedTask;
    private bool _hasRaised;

    private bool IsRaised => dependencies.Machine.Alarms.Contains(_alarm);

    /// <summary>Proposes the alarm unless it is raised; does not wait for it.</summary>
    public void Raise()
    {
        if (!IsRaised && _raising.IsCompleted)
        {
            RepairLogMessages.Raising(dependencies.Log, _self);
            _hasRaised = true;
            _raising = ProposeAsync(AlarmCommands.Raise(_alarm));
        }
    }

    /// <summary>Disarms the alarm if the data is proven good.</summary>
    /// <returns>Whether the alarm is disarmed; if not, try again later.</returns>
    public async Task<bool> TryDisarmAsync(CancellationToken stop)
    {
        try
        {
            // After this, everything proposed before is applied, including an alarm that this member raised before a restart.
            await _raising.WaitAsync(stop);
            await dependencies.Hashes.LinearizeAsync(stop);
            if (!IsRaised && !_hasRaised)
                return true;

            if (!await AgreesAsync(stop))
                return false;
        }
        catch (Exception e) when (e is EtcdErrorException or StoreException)
        {
            return false;
        }

        RepairLogMessages.Lowering(dependencies.Log, _self);
        if (!await ProposeAsync(AlarmCommands.Disarm(_alarm)))
            return false;

        _hasRaised = false;
        return !IsRaised;
    }

    private async Task<bool> AgreesAsync(CancellationToken stop)
    {
        (HistoryHash own, _) = await dependencies.Hashes.HashAsync(stop);
        var equal = new HashSet<MemberId> { dependencies.Self };
        IReadOnlyList<PeerHashResponse> peers = await dependencies.Hashes.AskPeersAsync(own.Revision, stop);
        if (Differs(own, peers, equal))
            return false;

        if (equal.Count <= peers.Count)
        {
            // If the others have compacted up to this revision, they return the compaction's hash. It starts at the previous compaction, so
            // nothing here can be compared with it. The hash of their newest revision can, because nothing is written while the alarm is raised.
            peers = await dependencies.Hashes.AskPeersAsync(0, stop);
            if (Differs(own, peers.Where(p => p.Hash?.CurrentRevision == own.Revision), equal))
                return false;
        }

        return equal.Count > (peers.Count + 1) / 2;
    }

    /// <summary>Whether a comparable member has different data. Members with equal data are added to the set.</summary>
    private bool Differs(HistoryHash own, IEnumerable<PeerHashResponse> peers, HashSet<MemberId> equal)
    {
        foreach (PeerHashResponse peer in peers)
        {
            if (peer.Hash is not { } theirs || theirs.CompactRevision != own.CompactRevision)
                continue;

            if (theirs.Hash != own.Hash)
            {
                RepairLogMessages.StillDiffers(dependencies.Log, _self, peer.Member.ToString(), own.Revision, own.Hash, theirs.Hash);
                return true;
            }

            equal.Add(peer.Member);
        }

        return false;
    }

    private async Task<bool> ProposeAsync(byte[] alarm)
    {
        try
        {
            await dependencies.Node.ProposeAsync(RaftCommand.Create(RaftCommandKind.Alarm, alarm));
            return true;
        }
        catch (EtcdErrorException e)
        {
            RepairLogMessages.AlarmFailed(dependencies.Log, _self, e.Error.Text);
            return false;
        }
    }
}
