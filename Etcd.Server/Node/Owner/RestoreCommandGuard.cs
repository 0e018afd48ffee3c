using Etcd.Server.Commands;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Owner;

/// <summary>
/// Passes proposals to raft, but keeps live-restore commands out of the log while any member may not know them: etcd would stop
/// at them. The proposer has already checked the members, so this only covers members that were added since, or
/// about which the leader knows less. Only for the thread inside <see cref="RaftOwner"/>.
/// </summary>
/// <param name="cluster">The members.</param>
internal sealed class RestoreCommandGuard(ClusterState cluster)
{
    // Commands that wait until the leader knows the members. There are hardly ever any.
    private readonly List<Entry> _held = [];

    // The commit index when the last held command arrived. Its proposer may have learned from those entries that a member has
    // started or was upgraded.
    private LogIndex _committedAtHold;

    // An upper bound for the index of any restore command that this member has appended as leader of this term.
    private LogIndex _lastRestoreCommand;
    private Term _lastTerm;

    private bool AllHaveExtensions => cluster.Current.Members.All(static member => member.HasExtensions);

    /// <summary>Passes on a proposal.</summary>
    /// <returns>Raft's result. Accepted entries may be held back, or dropped, in which case their proposer times out.</returns>
    public StepResult Step(IRaft raft, in Message message)
    {
        if (raft.Role != RaftRole.Leader || !HasOwn(message.Entries.Span))
            return raft.Step(message);

        Entry[] all = message.Entries.ToArray();
        if (_held.Count == 0 && raft.TakesChanges && AllHaveExtensions)
            return StepOwn(raft, message);

        Entry[] others = [.. all.Where(static entry => !IsOwn(entry))];
        StepResult result = others.Length == 0 ? StepResult.Accepted : raft.Step(message with { Entries = others });
        _committedAtHold = raft.Committed;
        if (result == StepResult.Accepted)
            _held.AddRange(all.Where(IsOwn));

        Release(raft);
        return result;
    }

    /// <summary>Proposes the held commands once the membership is known, or drops them if a member does not support them.</summary>
    public void Release(IRaft raft)
    {
        if (_held.Count == 0 || (raft.Role == RaftRole.Leader && !KnowsMembers(raft)))
            return;

        if (raft.Role == RaftRole.Leader && AllHaveExtensions
            && StepOwn(raft, new Message { Type = MessageType.Prop, From = raft.Id, Entries = _held.ToArray() }) != StepResult.Accepted)
        {
            return;
        }

        _held.Clear();
    }

    /// <summary>
    /// Whether a restore command may have entered the log since the leader read its state, which invalidates decisions based on
    /// that state.
    /// </summary>
    /// <param name="raft">Raft.</param>
    /// <param name="seen">The last entry in that state.</param>
    public bool HasRestoreCommandAfter(IRaft raft, LogIndex seen) => seen < _lastRestoreCommand && raft.Term == _lastTerm;

    private bool KnowsMembers(IRaft raft) => raft.TakesChanges && raft.Applied >= _committedAtHold;

    private StepResult StepOwn(IRaft raft, in Message message)
    {
        StepResult result = raft.Step(message);
        if (result == StepResult.Accepted)
            (_lastRestoreCommand, _lastTerm) = (raft.LastIndex, raft.Term);

        return result;
    }

    private static bool HasOwn(ReadOnlySpan<Entry> entries)
    {
        foreach (ref readonly Entry entry in entries)
        {
            if (IsOwn(entry))
                return true;
        }

        return false;
    }

    private static bool IsOwn(Entry entry) => entry.Type == EntryType.Normal && CommandFields.IsExtension(CommandReader.PeekField(entry.Data.Span));
}
