using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;

namespace Etcd.Server.Archive.Writing;

/// <summary>
/// The states right after live restores, pinned until the archive has them. They are not in the log, and a state that is exported later would
/// leave out the first writes after the restore. Followers keep them too, in case the leader dies first.
/// <para>The apply thread adds; only the archive's thread reads and releases.</para>
/// </summary>
internal sealed class PinnedRestoreStates(TimeProvider clock)
{
    // A pinned state keeps its files on disk.
    private const int CountMax = 8;
    private static readonly TimeSpan Lifetime = TimeSpan.FromHours(1);

    private readonly PeekableQueue<PinnedRestoreState> _states = new();

    public PinnedRestoreState? Oldest => _states.TryPeek(out PinnedRestoreState? oldest) ? oldest : null;

    /// <summary>Takes ownership of a state.</summary>
    /// <param name="state">The state after the restore's entry.</param>
    /// <param name="replaced">The last revision before it.</param>
    /// <param name="second">The time of the entry.</param>
    public void Add(StateExport state, long replaced, long second)
    {
        if (_states.Count < CountMax)
            _states.Enqueue(new PinnedRestoreState(state, replaced, second, clock.GetTimestamp()));
        else
            state.Dispose();
    }

    /// <summary>The last revision before a restore's entry; zero if it is not known.</summary>
    public long ReplacedAt(LogIndex index) => _states.ToArray().FirstOrDefault(s => s.State.Index == index)?.Replaced ?? 0;

    public void ReleaseThrough(LogIndex index) => ReleaseWhile(s => s.State.Index <= index);

    public void ReleaseExpired() => ReleaseWhile(s => clock.GetElapsedTime(s.PinnedAt) > Lifetime);

    public void ReleaseAll() => ReleaseWhile(static _ => true);

    private void ReleaseWhile(Predicate<PinnedRestoreState> isDone)
    {
        while (Oldest is { } oldest && isDone(oldest) && _states.TryDequeue(out _))
            oldest.State.Dispose();
    }
}

/// <summary>
/// A state that is pinned after a live restore: the arguments of <see cref="PinnedRestoreStates.Add"/>, and the time of that call.
/// </summary>
internal sealed record PinnedRestoreState(StateExport State, long Replaced, long Second, long PinnedAt);
