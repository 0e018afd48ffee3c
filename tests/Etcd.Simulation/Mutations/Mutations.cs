using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Simulation.Members;

namespace Etcd.Simulation.Mutations;

/// <summary>The bugs that the simulator must find, by their names on the command line.</summary>
internal static class AllMutations
{
    public static IReadOnlyDictionary<string, Func<Mutation>> ByName { get; } = new SortedDictionary<string, Func<Mutation>>(StringComparer.Ordinal)
    {
        ["answer-before-sync"] = static () => new AcknowledgeBeforeSync(),
        ["vote-after-loss"] = static () => new VoteAfterLoss(),
        ["vote-twice"] = static () => new VoteTwice(),
        ["commit-old-term"] = static () => new CommitOldTerm(),
        ["count-own-append-early"] = static () => new CountOwnAppendEarly(),
        ["read-unconfirmed"] = static () => new ReadUnconfirmed(),
        ["read-ignore-term"] = static () => new ReadIgnoreTerm(),
        ["read-count-learner"] = static () => new ReadCountLearner(),
        ["read-reuse-request"] = static () => new ReadReuseRequest(),
        ["renew-with-earlier-round"] = static () => new RenewWithEarlierRound(),
        ["forward-bound"] = static () => new ForwardBound(),
        ["never-repeat"] = static () => new NeverRepeat(),
        ["overlook-inherited"] = static () => new OverlookInherited(),
        ["old-rights"] = static () => new StalePermissions(),
        ["progress-first"] = static () => new ProgressFirst(),
        ["refuse-committed"] = static () => new RefuseCommitted(),
        ["propose-when-idle"] = static () => new ProposeWhenIdle(),
        ["depose-alone"] = static () => new DeposeAlone(),
        ["keep-leading"] = static () => new KeepLeading(),
        ["trim-during-snapshot"] = static () => new TrimDuringSnapshot(),
        ["forget-proof"] = static () => new ForgetProof(HistoryFault.RolledBack),
        ["forget-removal"] = static () => new ForgetProof(HistoryFault.Removed),
        ["ignore-strangers"] = static () => new IgnoreUnknownPeers(),
        ["time-as-proof"] = static () => new TimeAsProof(),
        ["overlook-rollback"] = static () => new OverlookRollback(),
        ["condemn-healthy"] = static () => new RejectHealthyData(),
        ["admit-any-history"] = static () => new AdmitAnyHistory(),
        ["start-copy"] = static () => new StartCopy(),
        ["unreadable-as-empty"] = static () => new UnreadableAsEmpty(),
        ["overlook-archive-writer"] = static () => new OverlookArchiveWriter(),
        ["yield-to-drill"] = static () => new YieldToDrill(),
        ["yield-to-stranger"] = static () => new YieldToUnrelatedPeer(),
        ["serve-without-alert"] = static () => new OverlookBranches(inRecover: false),
        ["restore-without-asking"] = static () => new OverlookBranches(inRecover: true),
        ["replace-restored"] = static () => new ReplaceRestored(),
    };
}

/// <summary>
/// The log reports a sync that it only does before the next write. The observer sits outside and is deceived like the member, so the checkers find
/// the consequence: after a crash, the log lacks entries that others relied on.
/// </summary>
internal sealed class AcknowledgeBeforeSync : Mutation
{
    public override ILogStore Wrap(Machine machine, ILogStore log) => new Log(log);

    private sealed class Log(ILogStore inner) : ILogStore
    {
        private bool _owed;

        public void Append(HardState? hardState, ReadOnlySpan<Entry> entries)
        {
            if (_owed)
            {
                _owed = false;
                inner.Sync();
            }

            inner.Append(hardState, entries);
        }

        public void SaveSnapshot(Snapshot snapshot) => inner.SaveSnapshot(snapshot);

        public void Sync() => _owed = true;

        public bool PrepareAhead() => inner.PrepareAhead();
    }
}

/// <summary>A member that has lost its disk takes part under its old id.</summary>
internal sealed class VoteAfterLoss : Mutation
{
    public override bool ForgetsLosses => true;
}

/// <summary>A member votes for every candidate, even if it has already voted in the term.</summary>
internal sealed class VoteTwice : Mutation
{
    public override IRaft Wrap(Machine machine, RaftNode raft) => new Raft(raft);

    private sealed class Raft(RaftNode inner) : WrappedRaft(inner)
    {
        public override void Ready(Ready into)
        {
            Inner.Ready(into);
            for (int i = 0; i < into.MessagesAfterAppend.Count; i++)
            {
                Message message = into.MessagesAfterAppend[i];
                if (message.Type == MessageType.VoteResp && message.Reject)
                    into.MessagesAfterAppend[i] = message with { Reject = false };
            }
        }
    }
}

/// <summary>
/// A leader commits entries of any term once a majority has them (the mistake of figure 8 in the raft paper): it counts the responses itself, commits
/// before the core does, and tells the others.
/// </summary>
internal sealed class CommitOldTerm : Mutation
{
    public override IRaft Wrap(Machine machine, RaftNode raft) => new Raft(raft);

    private sealed class Raft(RaftNode inner) : WrappedRaft(inner)
    {
        private readonly SortedDictionary<ulong, Entry> _log = [];
        private readonly List<MemberProgress> _progress = [];
        private ulong _given;
        private ulong _early;
        private ulong _durable;

        public override LogIndex Committed => new(Math.Max(Inner.Committed.Value, _early));

        public override bool HasReady => Inner.HasReady || MajorityHas() > Math.Max(_early, _given);

        public override void Ready(Ready into)
        {
            Inner.Ready(into);
            foreach (Entry entry in into.Entries)
            {
                foreach (ulong replaced in _log.Keys.Where(index => index >= entry.Index.Value).ToArray())
                    _log.Remove(replaced);

                _log[entry.Index.Value] = entry;
            }

            foreach (Entry entry in into.CommittedEntries)
                _log.TryAdd(entry.Index.Value, entry);

            // Do not pass on entries again that were committed early.
            into.CommittedEntries.RemoveAll(entry => entry.Index.Value <= _given);
            if (into.CommittedEntries.Count > 0)
                _given = into.CommittedEntries[^1].Index.Value;

            if (into.Snapshot is { } snapshot)
                _given = Math.Max(_given, snapshot.Index.Value);

            GiveEarly(into);
            if (_early > Inner.Committed.Value)
                Tell(into.Messages);
        }

        public override void OnAppended(LogIndex index, Term term)
        {
            _durable = index.Value;
            Inner.OnAppended(index, term);
        }

        public override void OnApplied(LogIndex index)
        {
            // The core must not hear of more than it has committed itself.
            Inner.OnApplied(index > Inner.Committed ? Inner.Committed : index);
        }

        private void GiveEarly(Ready into)
        {
            ulong majority = MajorityHas();
            _early = Math.Max(_early, majority);
            while (_given < majority && _given > 0 && _log.TryGetValue(_given + 1, out Entry entry))
            {
                into.CommittedEntries.Add(entry);
                _given++;
            }
        }

        private void Tell(List<Message> messages)
        {
            for (int i = 0; i < messages.Count; i++)
            {
                Message message = messages[i];
                if (message.Type == MessageType.App)
                {
                    ulong last = message.Index.Value + (ulong)message.Entries.Length;
                    ulong commit = Math.Min(_early, last);
                    if (commit > message.Commit.Value)
                        messages[i] = message with { Commit = new LogIndex(commit) };
                }
            }
        }

        private ulong MajorityHas()
        {
            if (Inner.Role != RaftRole.Leader)
                return 0;

            Inner.CopyProgress(_progress);
            ulong[] matches = [.. _progress.Where(static p => !p.IsLearner).Select(static p => p.Match.Value).OrderDescending()];
            return matches.Length == 0 ? 0 : Math.Min(_durable, matches[matches.Length / 2]);
        }
    }
}

/// <summary>A leader counts its own entries as durable while they are still being written.</summary>
internal sealed class CountOwnAppendEarly : Mutation
{
    public override IRaft Wrap(Machine machine, RaftNode raft) => new Raft(raft);

    private sealed class Raft(RaftNode inner) : WrappedRaft(inner)
    {
        public override void Ready(Ready into)
        {
            Inner.Ready(into);
            if (Inner.Role == RaftRole.Leader && into.Entries.Count > 0)
                Inner.OnAppended(into.Entries[^1].Index, into.Entries[^1].Term);
        }
    }
}

/// <summary>A leader answers a read index request with its commit index, without confirming that it still leads.</summary>
internal sealed class ReadUnconfirmed : Mutation
{
    public override IRaft Wrap(Machine machine, RaftNode raft) => new Raft(raft);

    private sealed class Raft(RaftNode inner) : WrappedRaft(inner)
    {
        private readonly List<ReadState> _reads = [];

        public override bool HasReady => _reads.Count > 0 || Inner.HasReady;

        public override StepResult Step(in Message message)
        {
            if (message.Type == MessageType.ReadIndex && Inner.Role == RaftRole.Leader && (message.From == Id || message.From.IsNone))
            {
                _reads.Add(new ReadState(Inner.Committed, message.Context));
                return StepResult.Accepted;
            }

            return Inner.Step(message);
        }

        public override void Ready(Ready into)
        {
            Inner.Ready(into);
            into.ReadStates.AddRange(_reads);
            _reads.Clear();
        }
    }
}
