namespace Etcd.Server.Node.Apply;

/// <summary>
/// The state that is to replace a corrupt one, until the thread inside <see cref="ApplyLoop"/> takes it. Only one is pending; a new one
/// cancels the previous. Thread-safe.
/// </summary>
internal sealed class PendingReplacement(CommittedQueue committed, ApplyProgress progress)
{
    private StateReplacement? _pending;

    /// <summary>Whether the state has reached the replacement's index, or all entries up to there were skipped.</summary>
    public bool IsDue
    {
        get
        {
            if (Volatile.Read(ref _pending) is not { } pending || committed.HasSnapshot)
                return false;

            // Having received the entries is not enough: those still in the queue would be applied again to a state that contains
            // them.
            return pending.Index <= progress.DoneThrough;
        }
    }

    public void Set(StateReplacement replacement) => Interlocked.Exchange(ref _pending, replacement)?.Cancel();

    public void Cancel() => Interlocked.Exchange(ref _pending, null)?.Cancel();

    public StateReplacement? Take() => Interlocked.Exchange(ref _pending, null);
}
