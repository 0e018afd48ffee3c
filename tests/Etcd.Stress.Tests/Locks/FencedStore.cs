namespace Etcd.Stress.Tests.Locks;

/// <summary>
/// A store outside of etcd, as fencing tokens are for: it takes a write only with the newest token that it has seen, or a newer one. Of each write it
/// notes what the writer knew at that very moment. Safe for concurrent use.
/// </summary>
internal sealed class FencedStore
{
    private readonly Lock _gate = new();
    private readonly Dictionary<long, (long First, long Last)> _held = [];
    private long _newest;
    private long _writes;

    /// <summary>Writes that were refused.</summary>
    public int Refused { get; private set; }

    /// <summary>Writes that were refused although their writer was sure to hold the lock.</summary>
    public int RefusedHolders { get; private set; }

    /// <summary>Writes.</summary>
    /// <param name="fence">The writer's token.</param>
    /// <param name="holds">Whether the writer knows itself to hold what the token is of.</param>
    public void Write(long fence, Func<bool> holds)
    {
        lock (_gate)
        {
            _writes++;
            // Before the store looks: what has ended by now is no claim to this write.
            bool claimed = holds();
            if (claimed)
                _held[fence] = (_held.TryGetValue(fence, out (long First, long Last) span) ? span.First : _writes, _writes);

            if (fence >= _newest)
            {
                _newest = fence;
                return;
            }

            Refused++;
            RefusedHolders += claimed && holds() ? 1 : 0;
        }
    }

    /// <summary>From the first to the last write of each who was sure to hold, in the order of their tokens; writes are numbered as they came.</summary>
    public IReadOnlyList<(long Fence, long First, long Last)> Held()
    {
        lock (_gate)
            return [.. _held.Select(pair => (pair.Key, pair.Value.First, pair.Value.Last)).OrderBy(span => span.Key)];
    }
}
