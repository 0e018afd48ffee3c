using Etcd.Server.Primitives;

namespace Etcd.Server.Node.Apply;

/// <summary>
/// Passes notifications from the thread inside <see cref="ApplyLoop"/> to the owner of raft. <see cref="HasNotifications"/> and
/// <see cref="CompletePending"/> are thread-safe.
/// </summary>
internal sealed class ApplyNotifications(ApplyProgress progress, ICompletionScheduler completionScheduler)
{
    private readonly PeekableQueue<ApplyNotification> _notifications = new();
    private long _awaited = long.MaxValue;
    private ulong _toForget;
    private ulong _termTaken = progress.AppliedTerm.Value;

    /// <summary>Whether the owner should look at what was applied now, rather than at its next step.</summary>
    public bool HasNotifications => !_notifications.IsEmpty || (long)progress.Applied.Value >= Volatile.Read(ref _awaited)
        || progress.AppliedTerm.Value != Volatile.Read(ref _termTaken);

    /// <summary>Applying thread only.</summary>
    public void Add(in ApplyNotification notification) => _notifications.Enqueue(notification);

    /// <summary>
    /// Asks raft to drop the entries up to an index, so that no other member receives them. Applying thread only, before it reports
    /// them as applied.
    /// </summary>
    public void Forget(LogIndex index) => Volatile.Write(ref _toForget, index.Value);

    /// <summary>Takes the index of the last <see cref="Forget"/>, once it is applied; zero if there is none. Owner only.</summary>
    public LogIndex TakeToForget(LogIndex applied)
    {
        ulong index = Volatile.Read(ref _toForget);
        return index != 0 && index <= applied.Value && Interlocked.CompareExchange(ref _toForget, 0, index) == index ? new LogIndex(index) : default;
    }

    /// <summary>Takes the next notification for raft, if its index is applied. Owner only.</summary>
    public bool TryTake(LogIndex applied, out ApplyNotification notification) =>
        _notifications.TryPeek(out notification) && notification.Index <= applied && _notifications.TryDequeue(out notification);

    /// <summary>Takes the term of the last applied entry, if it has changed. Owner only.</summary>
    public bool TryTakeNewTerm(out Term term)
    {
        term = progress.AppliedTerm;
        if (term.Value == _termTaken)
            return false;

        Volatile.Write(ref _termTaken, term.Value);
        return true;
    }

    /// <summary>Makes <see cref="HasNotifications"/> true once this index is applied. Owner only.</summary>
    public void Await(LogIndex index) => Volatile.Write(ref _awaited, (long)index.Value);

    /// <summary>Undoes <see cref="Await"/>. Owner only.</summary>
    public void AwaitNothing() => Volatile.Write(ref _awaited, long.MaxValue);

    /// <summary>Completes the membership changes that still wait for raft to learn of them. Call it once raft has stopped.</summary>
    public void CompletePending()
    {
        while (_notifications.TryDequeue(out ApplyNotification notification))
        {
            if (notification.Request is { } answer)
                CompletionBatch.Post(completionScheduler, answer);
        }
    }
}
