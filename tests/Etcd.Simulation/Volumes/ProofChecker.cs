using Etcd.Server.DataDirectory;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Simulation.Checkers;

namespace Etcd.Simulation.Volumes;

/// <summary>
/// Watches one member. From the entries that members commit and the messages that reach this one, it computes what the member can know
/// against its data. With proof the member must stop, and without a true reason it must not. It never reads the member's terms or headers.
/// </summary>
internal sealed class ProofChecker(VolumeCluster cluster, Host host)
{
    private readonly Dictionary<LogIndex, CommittedLog> _snapshots = [];
    private CommittedLog _leaderLog = CommittedLog.Empty;
    private LogIndex _recovered;
    private string? _proof;

    private VolumeFacts Facts
    {
        get => host.Facts;
        set => host.Facts = value;
    }

    public void OnRecovered(RecoveredMember recovered)
    {
        (MemberId member, RecoveredLog log) = (recovered.Id, recovered.Log);
        if (Facts.Member != member || recovered.IsNew)
        {
            Facts = new VolumeFacts
            {
                // Only a recovery gives data to a new ID.
                Log = recovered.IsNew || log.Applied == default ? CommittedLog.Empty : new([], log.Applied.Value, member),
                // An image from just after the join has the ID, but no entries.
                IsRolledBack = Facts.IsRolledBack && Facts.Member == member,
                IsStray = Facts.IsStray && !recovered.IsNew,
                IsRestored = Facts.IsRestored && Facts.Member.IsNone,
            };
        }

        if (recovered.Forced is not null)
            cluster.Count(VolumePath.Forced);

        // This is the documented way to overrule a verdict.
        if (recovered.Forced is not null)
            Facts = Facts with { Proof = null };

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
        if (Facts.Proof is { } proof)
            Fail("proof kept", $"starts again, although {proof}");

        if (Facts.IsCopy && !host.HasOthersUrl)
            Fail("copy", "starts on a copy, although its flags show that");
    }

    public void OnReady(Ready ready)
    {
        if (ready.Snapshot is null && ready.CommittedEntries.Count == 0)
            return;

        CommittedLog log = ready.Snapshot is { } snapshot ? _snapshots[snapshot.Index] : Facts.Log;
        if (ready.Snapshot is not null && log.Contradicts(Facts.Log))
            Fail("no mixing", "installs a snapshot of another history");

        Facts = Facts with { Log = ready.CommittedEntries.Aggregate(log, static (l, e) => l.With(e)) };
        if (!cluster.HasMistake && cluster.Hosts.Find(other => !other.Facts.IsStray && other.Facts.Log.Contradicts(Facts.Log)) is { } different)
            Fail("one history", $"has committed other entries than {different.Name}, and the operator has made no mistake");
    }

    /// <summary>A message is about to be delivered, which was sent when its sender had committed <paramref name="theirs"/>.</summary>
    public void OnMessage(in Message message, CommittedLog theirs, IRaft raft)
    {
        if (message.Type is not (MessageType.App or MessageType.Heartbeat or MessageType.Snap) || message.Term < raft.Term)
            return;

        _leaderLog = theirs;
        if (message.Type == MessageType.Snap)
        {
            _snapshots[message.Snapshot!.Index] = theirs.Through(message.Snapshot.Index);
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
            Fail("proof", $"sends {message.Type}, although {proof}");

        // The leader would count this member as a replica of its own history.
        bool takesEntries = message is { Type: MessageType.AppResp, Reject: false } && message.Index.Value > Facts.Log.Last;
        if (takesEntries && Facts.Log.Contradicts(_leaderLog))
            Fail("no mixing", $"acknowledges entry {message.Index} of another history");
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
            Fail("proof", $"continues, although {proof}");
    }

    /// <summary>The running member has stopped because of its data.</summary>
    public void OnVerdict(WrongHistoryException verdict, IRaft raft)
    {
        cluster.Count(Enum.Parse<VolumePath>($"{verdict.Fault}"));
        if (verdict.Fault is HistoryFault.Rival or HistoryFault.BehindArchive)
        {
            OnWait(verdict.Message, raft);
            return;
        }

        bool hasReason = verdict.Fault switch
        {
            HistoryFault.RolledBack => Facts.IsRolledBack,
            HistoryFault.Removed when cluster.Removed.Contains(Facts.Member) => true,
            _ => cluster.HasMistake,
        };
        if (!hasReason)
            Fail("innocent", $"withdraws as {verdict.Fault} without reason: {verdict.Message}");

        Facts = Facts with { IsCondemned = true };
        Prove(verdict.Message);
    }

    /// <summary>A peer says that the member was removed. Until the log is replayed, that may be a peer that a forced start has removed.</summary>
    public void OnRemoved(LogIndex applied, CommittedLog theirs)
    {
        if (applied >= _recovered && Facts.Log.IsProvablyContinuedBy(theirs))
            Prove("a peer has told it that it was removed");
    }

    /// <summary>The process closes a port, which others can see. No crash may lose its proof from here on.</summary>
    public void OnActing()
    {
        if (Facts.IsCondemned && !host.Disk.HasCrashed)
            Facts = Facts with { Proof = Facts.Proof ?? _proof };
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

    /// <summary>The member may wait only if its leader, which may be the member itself, serves no clients.</summary>
    private void OnWait(string reason, IRaft raft)
    {
        if (cluster.Hosts.Find(other => other.Process?.Serving is { } member && member.MemberId == raft.Leader && other.Process.Running!.Raft.Role == RaftRole.Leader
            && !other.Facts.Log.Contradicts(Facts.Log)) is { } leader)
        {
            cluster.FailRun(new SimulationFailure("serving", $"{host.Name} leaves the quorum with which {leader.Name} serves: {reason}"));
        }

        if (!cluster.HasMistake && !cluster.MayWait)
            Fail("innocent", $"waits without reason: {reason}");

        Facts = Facts with { HasWaited = true };
    }

    /// <summary>The leader has this term at an index. It has all committed entries, so a committed one with another term is proof.</summary>
    private void CompareCommitted(LogIndex index, Term term, IRaft raft)
    {
        if (term != default && index > raft.ForgottenIndex && index <= raft.Committed && TermAt(index, raft) != term)
            ProveByLeader($"the leader has shown it another entry at {index}", raft);
    }

    /// <summary>A leader that has compacted the entry sends no term.</summary>
    private bool Lacks(LogIndex index, Term term, IRaft raft) => index > raft.LastIndex || (term != default && TermAt(index, raft) != term);

    private Term TermAt(LogIndex index, IRaft raft) =>
        index.Value <= Facts.Log.Last ? Facts.Log.TermAt(index) : raft.EntriesFrom(index)[0].Term;

    /// <summary>A change that is committed but not applied may remove the sender, whose word then counts for nothing.</summary>
    private void ProveByLeader(string text, IRaft raft)
    {
        if (!HasUnappliedChange(raft))
            Prove(text);
    }

    private void Prove(string text) => _proof ??= text;

    private void Fail(string rule, string what) => host.Fail(rule, what);
}
