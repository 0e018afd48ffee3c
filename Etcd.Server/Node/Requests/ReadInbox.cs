using Etcd.Protocol.Errors;

namespace Etcd.Server.Node.Requests;

/// <summary>The queue of linearizable reads for which the owner of raft sends ReadIndex requests. Thread-safe.</summary>
internal sealed class ReadInbox(ICompletionScheduler completionScheduler)
{
    private readonly Lock _gate = new();
    private List<IRead> _reads = [];
    private bool _hasAny;
    private int _isRoundUnderWay;

    public bool HasAny => Volatile.Read(ref _hasAny);

    /// <summary>
    /// Whether a request to the leader is in progress: its response runs the owner, which then finds reads that arrived meanwhile.
    /// Read it after <see cref="Add"/>.
    /// </summary>
    public bool IsRoundUnderWay => Volatile.Read(ref _isRoundUnderWay) != 0;

    public void Add(IRead read)
    {
        lock (_gate)
        {
            _reads.Add(read);
            Volatile.Write(ref _hasAny, true);
        }
    }

    /// <summary>Moves all reads to the end of another list.</summary>
    public void MoveTo(ref List<IRead> reads)
    {
        lock (_gate)
        {
            if (reads.Count == 0)
            {
                (_reads, reads) = (reads, _reads);
            }
            else
            {
                reads.AddRange(_reads);
                _reads.Clear();
            }

            _hasAny = false;
        }
    }

    public void BeginRound() => Volatile.Write(ref _isRoundUnderWay, 1);

    // A full fence: a read that saw the request in progress is visible to the owner's next look.
    public void EndRound() => Interlocked.Exchange(ref _isRoundUnderWay, 0);

    /// <summary>Removes the reads whose deadline is before a timestamp.</summary>
    /// <param name="before">The timestamp.</param>
    /// <param name="error">Their error.</param>
    /// <param name="expired">Receives the reads to answer.</param>
    public void Expire(long before, EtcdError error, List<IRead> expired)
    {
        lock (_gate)
        {
            _reads.RemoveAll(read => read.Expire(before, error, expired));
            Volatile.Write(ref _hasAny, _reads.Count > 0);
        }
    }

    /// <summary>Fails the waiting reads, once the node has stopped.</summary>
    public void Fail(EtcdError why)
    {
        List<IRead> reads;
        lock (_gate)
        {
            reads = [.. _reads];
            _reads.Clear();
        }

        reads.ForEach(read => read.Error = why);
        CompletionBatch.Post(completionScheduler, reads);
    }
}
