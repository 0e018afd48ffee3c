using System.Runtime.InteropServices;
using Etcd.Server.Node.Apply;
using Etcd.Server.Node.Log;
using Etcd.Server.Node.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Owner;

/// <summary>
/// Dispatches raft's <see cref="Ready"/> output: messages to the peers, entries to the log thread, and committed entries to
/// <see cref="ApplyLoop"/>. Only for the thread inside <see cref="RaftOwner"/>.
/// </summary>
internal sealed class ReadyHandler
{
    private readonly NodeSharedState _shared;
    private readonly IRaft _raft;
    private readonly LogQueue _log;
    private readonly ReadIndexBatcher _reads;
    private readonly LeadershipChanges _leadership;
    private readonly MessageSender _sender;
    private readonly Ready _ready = new();
    private readonly Dictionary<(LogIndex, Term), string> _received = [];
    private bool _hasApplyWork;

    // The term of the newest entry known to be committed, and the index of an entry in that term.
    private Term _committedTerm;
    private LogIndex _committedInTerm;

    public ReadyHandler(NodeSharedState shared, ReadIndexBatcher reads, LeadershipChanges leadership)
    {
        _shared = shared;
        _raft = shared.Dependencies.Raft;
        _log = shared.Log;
        _reads = reads;
        _leadership = leadership;
        _sender = new MessageSender(shared, leadership);
        NoteCommitted(_raft.Applied, shared.Dependencies.AppliedTerm);
    }

    /// <summary>Whether all entries of earlier terms are applied.</summary>
    public bool HasAppliedEarlierTerms => _committedTerm == _raft.Term && _raft.Applied >= _committedInTerm;

    /// <summary>Handles all that raft has ready.</summary>
    /// <returns>Whether there was anything.</returns>
    public bool Run()
    {
        bool any = false;
        while (_raft.HasReady)
        {
            Handle();
            any = true;
        }

        return any;
    }

    /// <summary>Processes the log thread's completed writes: only now may they be acknowledged.</summary>
    /// <param name="hasSynced">Whether any of them needed the disk; some only carry responses.</param>
    public bool TakeWritten(out bool hasSynced)
    {
        bool any = hasSynced = false;
        while (_log.TryTakeWritten(out AppendJob? job))
        {
            any = true;
            hasSynced |= job.MustSync;
            if (job.Snapshot is { } snapshot)
            {
                // Before raft is told, so that what it commits next comes after the snapshot.
                _shared.Committed.Enqueue(snapshot);
                _hasApplyWork = true;
            }

            if (!job.Entries.IsEmpty)
            {
                ref readonly Entry last = ref job.Entries[^1];
                _raft.OnAppended(last.Index, last.Term);
            }
            else if (job.Snapshot is not null)
            {
                _raft.OnAppended(job.Snapshot.Index, job.Snapshot.Term);
            }

            _sender.Send(job.After);
            _log.Recycle(job);
        }

        return any;
    }

    /// <summary>Passes a received snapshot to raft, and discards its file if raft does not take it.</summary>
    public void TakeSnapshot(in Message message, Snapshot snapshot, string file)
    {
        if (!_received.TryAdd((snapshot.Index, snapshot.Term), file))
        {
            _log.Discard(file);
            return;
        }

        _raft.Step(message);
        Run();
        if (_received.Remove((snapshot.Index, snapshot.Term)))
        {
            // Raft already has this state, or rejects the sender.
            _log.Discard(file);
        }
    }

    /// <summary>Whether anything was queued for applying since the last call.</summary>
    public bool TakeApplyWork()
    {
        bool any = _hasApplyWork;
        _hasApplyWork = false;
        return any;
    }

    private void Handle()
    {
        _raft.Ready(_ready);
        _leadership.Check();
        _shared.Status.Publish(_raft);
        if (_raft.Role == RaftRole.Leader)
            _shared.Revokes.Add(CollectionsMarshal.AsSpan(_ready.Entries));

        _sender.Send(_ready.Messages);
        foreach (ReadState state in _ready.ReadStates)
            _reads.Answer(state);

        if (_ready.CommittedEntries.Count > 0)
        {
            _shared.Traces.Enter(CollectionsMarshal.AsSpan(_ready.CommittedEntries), WriteStage.Apply);
            _shared.Committed.Enqueue(_ready.CommittedEntries);
            _hasApplyWork = true;
            Entry last = _ready.CommittedEntries[^1];
            NoteCommitted(last.Index, last.Term);
            // Entries handed over for applying are durable here, too.
            _log.DurableCommit = last.Index;
        }

        if (_ready.Snapshot is { } snapshot)
            NoteCommitted(snapshot.Index, snapshot.Term);

        QueueAppend();
        // Otherwise the entries' bytes would stay in memory until the next batch.
        _ready.Clear();
    }

    private void NoteCommitted(LogIndex index, Term term)
    {
        if (term > _committedTerm)
        {
            _committedTerm = term;
            _committedInTerm = index;
        }
    }

    private void QueueAppend()
    {
        if (!_ready.HasAppend && (_ready.MessagesAfterAppend.Count == 0 || !_log.IsWriting))
        {
            // The messages depend on no pending write.
            _sender.Send(_ready.MessagesAfterAppend);
            return;
        }

        string? file = null;
        if (_ready.Snapshot is { } snapshot)
        {
            bool known = _received.Remove((snapshot.Index, snapshot.Term), out file);
            Invariant.Check(known, "a snapshot that raft takes has arrived");
        }

        AppendJob job = _log.NewJob();
        job.Fill(_ready, file);
        _log.Add(job);
    }
}
