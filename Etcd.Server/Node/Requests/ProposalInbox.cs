using System.Diagnostics.CodeAnalysis;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Requests;

/// <summary>The queue of requests that the owner of raft proposes to the log. Any thread adds; only the owner takes.</summary>
internal sealed class ProposalInbox(long bytesMax)
{
    private readonly CountedQueue<Proposal> _requests = new();
    private readonly PeekableQueue<Proposal> _changes = new();
    private long _waitingBytes;

    // Dequeued, but not taken. A queue that was peeked would keep the requests of a whole segment alive, with their data.
    private volatile Proposal? _first;

    /// <summary>Whether there are requests other than membership changes.</summary>
    public bool HasRequests => !_requests.IsEmpty || _first is not null;

    /// <summary>Whether the queue is full. It may still hold requests that have timed out and are no longer pending.</summary>
    public bool IsFull =>
        _requests.Count >= Limits.ProposalQueueMax || Volatile.Read(ref _waitingBytes) >= bytesMax;

    /// <summary>Whether the limit of waiting membership changes is reached.</summary>
    public bool HasManyChanges => _changes.Count >= Limits.MemberChangesWaitingMax;

    public void Add(Proposal proposal)
    {
        if (proposal.Type == EntryType.ConfChange)
        {
            _changes.Enqueue(proposal);
            return;
        }

        Interlocked.Add(ref _waitingBytes, proposal.Data.Length);
        _requests.Enqueue(proposal);
    }

    /// <summary>When the first waiting request began; <see cref="long.MaxValue"/> if there is none.</summary>
    public long PeekBegan()
    {
        if (_first is null && _requests.TryDequeue(out Proposal? first))
            _first = first;

        return _first?.Began ?? long.MaxValue;
    }

    public bool TryTakeRequest([NotNullWhen(true)] out Proposal? request)
    {
        (request, _first) = (_first, null);
        if (request is null && !_requests.TryDequeue(out request))
            return false;

        Interlocked.Add(ref _waitingBytes, -request.Data.Length);
        return true;
    }

    public bool TryPeekChange([NotNullWhen(true)] out Proposal? change) => _changes.TryPeek(out change);

    /// <summary>Removes the change that <see cref="TryPeekChange"/> returned.</summary>
    public void TakeChange() => _changes.TryDequeue(out _);

    /// <summary>Drops requests that were given up while there was no leader.</summary>
    public void DropSettled()
    {
        while (TryTakeRequest(out Proposal? first))
        {
            if (!first.IsSettled)
            {
                Interlocked.Add(ref _waitingBytes, first.Data.Length);
                _first = first;
                break;
            }
        }

        while (_changes.TryPeek(out Proposal? change) && change.IsSettled)
            TakeChange();
    }
}
