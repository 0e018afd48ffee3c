using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Engine;

namespace Etcd.Simulation.Volumes;

/// <summary>
/// Watches one process. From the entries that members commit and the messages that reach this one, it computes what the process can know
/// against its data. With proof the process must stop, and without a true reason it must not. It never reads the member's terms or headers.
/// </summary>
internal sealed class ProofChecker(VolumeCluster cluster, Host host)
{
    /// <summary>A proof must survive any crash that comes this long after it: enough for a wake-up and a few syncs.</summary>
    public const long SaveTime = 20 * Scheduler.Millisecond;

    // Peers with another history: all of them, and those for which both sides have the terms to show it.
    private readonly HashSet<MemberId> _different = [];
    private readonly HashSet<MemberId> _provablyDifferent = [];

    private readonly Dictionary<LogIndex, CommittedLog> _snapshots = [];
    private CommittedLog _leaderLog = CommittedLog.Empty;
    private LogIndex _recovered;
    private VolumePath? _divergence;
    private (string Text, long Since)? _proof;

    private VolumeFacts Facts
    {
        get => host.Facts;
        set => host.Facts = value;
    }

    /// <summary>The process opens its peer port, or sends a request.</summary>
    public void OnContact()
    {
        if (host.Unreadable is { } directory)
            Fail("unreadable", $"contacts others, although it cannot read {directory}");
    }

    public void OnRecovered(MemberId member, RecoveredLog log)
    {
        if (!Facts.Member.IsNone && Facts.Member != member)
            Fail("same ID", $"starts as {member} on the data of {Facts.Member}");

        // A power failure may have lost the latest commit index.
        _recovered = log.HardState.Commit > log.Applied ? log.HardState.Commit : log.Applied;
        Facts = Facts with
        {
            Member = member,
            Log = log.Entries.TakeWhile(entry => entry.Index <= _recovered).Aggregate(Facts.Log.Through(_recovered), static (l, e) => l.With(e)),
        };
    }

    /// <summary>The member is about to dial its peers.</summary>
    public void OnStart()
    {
        OnContact();
        if (Facts.Proof is { } proof)
            Fail("proof kept", $"starts again, although {proof}");

        if (Facts.IsCopy && !host.HasOthersUrl)
            Fail("copy", "starts on a copy, although its flags show that");

        if (Facts.MayHaveProof)
            cluster.Count(VolumePath.ProofLost);

        Facts = Facts with { MayHaveProof = false };
    }

    public void OnReady(Ready ready)
    {
        if (ready.Snapshot is null && ready.CommittedEntries.Count == 0)
            return;

        CommittedLog log = ready.Snapshot is { } snapshot ? _snapshots[snapshot.Index] : Facts.Log;
        if (ready.Snapshot is not null && log.Contradicts(Facts.Log))
            OnMixed(_leaderLog, "installs a snapshot");

        Facts = Facts with { Log = ready.CommittedEntries.Aggregate(log, static (l, e) => l.With(e)) };
        if (!cluster.HasRollback && cluster.Hosts.Find(other => other.Facts.Log.Contradicts(Facts.Log)) is { } different)
            Fail("one history", $"has committed other entries than {different.Name}, and no volume was rolled back");
    }

    /// <summary>A peer's request or response arrives, which it sent when it had committed <paramref name="theirs"/>.</summary>
    public void OnGreeting(MemberId peer, CommittedLog theirs, IReadOnlyList<MemberId> voters, LogIndex applied)
    {
        if (!Facts.Log.Contradicts(theirs))
        {
            _provablyDifferent.Remove(peer);
            return;
        }

        bool LeavesNoQuorum(HashSet<MemberId> refused) => 2 * voters.Count(voter => !refused.Contains(voter)) <= voters.Count;
        _different.Add(peer);
        if (LeavesNoQuorum(_different))
            _divergence ??= VolumePath.DivergedByPeers;

        if (voters.Contains(peer) && Facts.Log.ProvablyContradicts(theirs))
        {
            _provablyDifferent.Add(peer);
            // Until the log is replayed, the voters may be outdated.
            if (applied >= _recovered && LeavesNoQuorum(_provablyDifferent))
                Prove($"{string.Join(' ', voters.Where(_provablyDifferent.Contains))} have shown it other committed entries");
        }
    }

    /// <summary>A message is about to be delivered, which was sent when its sender had committed <paramref name="theirs"/>.</summary>
    public void OnMessage(in Message message, CommittedLog theirs, IRaft raft)
    {
        if (message.Type is not (MessageType.App or MessageType.Heartbeat or MessageType.Snap) || message.Term < raft.Term)
            return;

        _leaderLog = theirs;
        if (message.Type == MessageType.Snap)
        {
            _snapshots[message.Snapshot!.Index] = theirs.AsSnapshot(message.Snapshot.Index);
            return;
        }

        bool isHeartbeat = message.Type == MessageType.Heartbeat;
        if (isHeartbeat && message.Commit > raft.Committed && Lacks(message.Commit, message.LogTerm, raft))
            ProveByLeader($"the leader has shown it that it has lost entry {message.Commit}", raft);

        CompareCommitted(isHeartbeat ? message.Commit : message.Index, message.LogTerm, raft);
        foreach (Entry entry in message.Entries.Span)
            CompareCommitted(entry.Index, entry.Term, raft);
    }

    public void OnSend(in Message message)
    {
        if (_proof is { } proof)
            Fail("proof", $"sends {message.Type}, although {proof.Text}");

        // The leader would count this member as a replica of its own history.
        bool takesEntries = message is { Type: MessageType.AppResp, Reject: false } && (int)message.Index.Value > Facts.Log.Count;
        if (takesEntries && Facts.Log.Contradicts(_leaderLog))
            OnMixed(_leaderLog, $"acknowledges entry {message.Index}");
    }

    /// <summary>A peer has accepted a message or a stream from this process.</summary>
    public void OnAdmitted()
    {
        if (Facts.IsCopy)
            Fail("copy", "takes part with a copy, while the original runs");
    }

    /// <summary>Call it after each event in which the member has not stopped.</summary>
    public void OnStillRunning()
    {
        if (_proof is { } proof)
            Fail("proof", $"continues, although {proof.Text}");
    }

    /// <summary>The running member has stopped because of its data.</summary>
    public void OnVerdict(WrongHistoryException verdict)
    {
        VolumePath? reason = verdict.Fault == HistoryFault.Diverged ? _divergence : Facts.IsRolledBack ? VolumePath.RolledBackByLeader : null;
        if (reason is null)
            Fail("innocent", $"withdraws as {verdict.Fault} without reason: {verdict.Evidence}");
        else
            cluster.Count(reason.Value);

        Facts = Facts with { IsCondemned = true };
        Prove(verdict.Evidence);
    }

    /// <summary>The process refuses to start because of a saved verdict.</summary>
    public void OnSavedVerdict(WrongHistoryException verdict)
    {
        if (!Facts.IsCondemned)
            Fail("innocent", $"refuses to start without reason: {verdict.Evidence}");

        cluster.Count(VolumePath.ProofKept);
        Facts = Facts with { Proof = verdict.Evidence };
    }

    public void OnEnd()
    {
        if (_proof is { } proof)
            Facts = cluster.Scheduler.Now - proof.Since >= SaveTime ? Facts with { Proof = proof.Text } : Facts with { MayHaveProof = true };
    }

    private static bool HasUnappliedChange(IRaft raft)
    {
        for (LogIndex at = (raft.Applied > raft.ForgottenIndex ? raft.Applied : raft.ForgottenIndex).Next; at <= raft.Committed; at = at.Next)
        {
            if (raft.EntriesFrom(at)[0].Type != EntryType.Normal)
                return true;
        }

        return false;
    }

    /// <summary>The leader has this term at an index. It has all committed entries, so a committed one with another term is proof.</summary>
    private void CompareCommitted(LogIndex index, Term term, IRaft raft)
    {
        if (term == default || index > raft.Committed || TermAt(index, raft) == term)
            return;

        _divergence = VolumePath.DivergedByLeader;
        if ((int)index.Value > Facts.Log.Inherited)
            ProveByLeader($"the leader has shown it another entry at {index}", raft);
    }

    /// <summary>A leader that has compacted the entry sends no term.</summary>
    private bool Lacks(LogIndex index, Term term, IRaft raft) => index > raft.LastIndex || (term != default && TermAt(index, raft) != term);

    private Term TermAt(LogIndex index, IRaft raft) =>
        (int)index.Value <= Facts.Log.Count ? Facts.Log.Entries[(int)index.Value - 1].Term : raft.EntriesFrom(index)[0].Term;

    /// <summary>A change that is committed but not applied may remove the sender, whose word then counts for nothing.</summary>
    private void ProveByLeader(string text, IRaft raft)
    {
        if (!HasUnappliedChange(raft))
            Prove(text);
    }

    private void Prove(string text) => _proof ??= (text, cluster.Scheduler.Now);

    private void OnMixed(CommittedLog theirs, string what)
    {
        if (Facts.Log.ProvablyContradicts(theirs))
            Fail("no mixing", $"{what} of another history");

        host.Say($"{what} of another history");
        cluster.HasMixed = true;
    }

    private void Fail(string rule, string what) => cluster.Fail(new SimulationFailure(rule, $"{host.Name} {what}"));
}
