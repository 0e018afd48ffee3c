using System.Diagnostics.CodeAnalysis;
using Etcd.Server.Primitives;

namespace Etcd.Server.Node.Log;

/// <summary>
/// Hands writes from the owner of raft to the log thread, and back once they are durable. Members are thread-safe unless they name their
/// caller.
/// </summary>
internal sealed class LogQueue(IMemberEvents events)
{
    private readonly CountedQueue<AppendJob> _jobs = new();
    private readonly CountedQueue<AppendJob> _written = new();
    private readonly Stack<AppendJob> _spare = new();
    private readonly CountedQueue<string> _unwanted = new();
    private AppendJob? _postponed;
    private int _underWay;
    private int _thread;
    private int _isCheckDue;
    private long _purgeBefore;
    private long _proven;
    private LogIndex _provenAtTick;
    private LogIndex _provenAtWake;

    /// <summary>Whether there are writes whose completion the owner has not processed yet.</summary>
    public bool IsWriting => Volatile.Read(ref _underWay) > 0;

    /// <summary>Whether the caller is the log thread.</summary>
    public bool IsLogThread => Volatile.Read(ref _thread) == Environment.CurrentManagedThreadId;

    /// <summary>Whether there is something to write. Log thread only.</summary>
    public bool HasJobs => !_jobs.IsEmpty || _postponed is not null;

    /// <summary>The last entry that is durable here and committed. Written by the owner.</summary>
    public LogIndex DurableCommit
    {
        get => new((ulong)Volatile.Read(ref _proven));
        set => Volatile.Write(ref _proven, (long)value.Value);
    }

    /// <summary>Whether writes are suspended because the data directory is not in place. Written by the log thread.</summary>
    public bool IsSuspended
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>An empty job to fill and <see cref="Add"/>. Owner only.</summary>
    public AppendJob NewJob() => _spare.TryPop(out AppendJob? job) ? job : new AppendJob();

    /// <summary>Owner only.</summary>
    public void Add(AppendJob job)
    {
        Interlocked.Increment(ref _underWay);
        _jobs.Enqueue(job);
        Wake();
    }

    /// <summary>Takes a durable job, which must be given back with <see cref="Recycle"/>. Owner only.</summary>
    public bool TryTakeWritten([NotNullWhen(true)] out AppendJob? job) => _written.TryDequeue(out job);

    /// <summary>Owner only.</summary>
    public void Recycle(AppendJob job)
    {
        job.Clear();
        _spare.Push(job);
        // A full fence: a proposer that saw the write in progress has already queued its request, and the owner's next look finds it.
        Interlocked.Decrement(ref _underWay);
    }

    /// <summary>
    /// Wakes the log thread to note <see cref="DurableCommit"/> once that has not changed for a tick. With peers, a commit usually arrives while the thread
    /// sleeps, and no further write may come. Owner only.
    /// </summary>
    public void Tick()
    {
        LogIndex proven = DurableCommit;
        if (proven == _provenAtTick && proven != _provenAtWake)
        {
            _provenAtWake = proven;
            Wake();
        }

        _provenAtTick = proven;
    }

    /// <summary>
    /// Asks the log thread to check the data directory, even if there is nothing to write. Only such a check ends
    /// <see cref="IsSuspended"/>.
    /// </summary>
    public void RequestCheck()
    {
        Volatile.Write(ref _isCheckDue, 1);
        Wake();
    }

    /// <summary>Returns true once after <see cref="RequestCheck"/>. Log thread only.</summary>
    public bool TakeCheck() => Interlocked.Exchange(ref _isCheckDue, 0) != 0;

    /// <summary>Asks the log thread to delete the file of a received snapshot.</summary>
    public void Discard(string file)
    {
        _unwanted.Enqueue(file);
        Wake();
    }

    /// <summary>Asks the log thread to delete the snapshots before an index.</summary>
    public void PurgeBefore(LogIndex index)
    {
        Interlocked.Exchange(ref _purgeBefore, (long)index.Value);
        Wake();
    }

    /// <summary>The caller becomes the log thread, until <see cref="Leave"/>.</summary>
    public void Enter() => Volatile.Write(ref _thread, Environment.CurrentManagedThreadId);

    public void Leave() => Volatile.Write(ref _thread, 0);

    /// <summary>Log thread only.</summary>
    public bool TryTake([NotNullWhen(true)] out AppendJob? job)
    {
        if (_postponed is not { } postponed)
            return _jobs.TryDequeue(out job);

        _postponed = null;
        job = postponed;
        return true;
    }

    /// <summary>Puts the job that was taken last back to the front. Log thread only.</summary>
    public void Postpone(AppendJob job) => _postponed = job;

    /// <summary>Hands a durable job back to the owner. Log thread only.</summary>
    public void AddWritten(AppendJob job) => _written.Enqueue(job);

    /// <summary>Log thread only.</summary>
    public bool TryTakeUnwanted([NotNullWhen(true)] out string? file) => _unwanted.TryDequeue(out file);

    /// <summary>Returns the index of the last <see cref="PurgeBefore"/>, once; zero if there is none. Log thread only.</summary>
    public LogIndex TakePurgeBefore() => new((ulong)Interlocked.Exchange(ref _purgeBefore, 0));

    private void Wake()
    {
        // The log thread looks again anyway before it sleeps.
        if (!IsLogThread)
            events.OnLogWork();
    }
}
