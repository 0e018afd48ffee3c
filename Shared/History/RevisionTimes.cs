using Etcd.Protocol.Historypb;

namespace Etcd.Client;

/// <summary>
/// Finds when revisions were written. A store only reports which revision was the newest at a given time, so this class
/// searches over time with repeated queries. Results are cached and shared by all searches, including interleaved ones. It is
/// not thread-safe, so it resumes on the caller's synchronization context. The key browser compiles this file too.
/// </summary>
/// <param name="ask">
/// Queries the revision at the start of a Unix second, or now for 0. Returns null if the store does not record times.
/// </param>
internal sealed class RevisionTimes(Func<long, Task<RevisionAtResponse?>> ask)
{
    // Bounds the cache: a browser page may stay open for days while the store is written constantly.
    private const int KnownMax = 10_000;

    // A rough search is accurate to this fraction of the age: "3 h ago" reads the same a few minutes earlier or later.
    private const int RoughParts = 50;

    // The newest revision at the start of each queried second. Invariant: later seconds never have lower revisions.
    private readonly SortedList<long, long> _known = [];
    private readonly Dictionary<long, Task<RevisionAtResponse?>> _open = [];
    private RevisionAtResponse? _now;

    /// <summary>Finds when a revision was written; null if that is not known.</summary>
    /// <param name="revision">The revision.</param>
    /// <param name="isRough">Whether an error of a fiftieth of the revision's age is acceptable. That takes half as many queries.</param>
    /// <param name="cancellationToken">Ends the search.</param>
    public async Task<DateTimeOffset?> FindAsync(long revision, bool isRough, CancellationToken cancellationToken)
    {
        try
        {
            return await SearchAsync(revision, isRough, cancellationToken).ConfigureAwait(true) is { } second ? DateTimeOffset.FromUnixTimeSeconds(second) : null;
        }
        catch (EtcdException)
        {
            // The time is only supplementary. The page requests its essential data elsewhere, and reports failures there.
            return null;
        }
    }

    private async Task<long?> SearchAsync(long revision, bool isRough, CancellationToken cancellationToken)
    {
        while (true)
        {
            if (_now is null || _now.Revision < revision)
            {
                _now = await AskAsync(0, cancellationToken).ConfigureAwait(true);
                if (_now is { OldestTime: > 0 })
                    Learn(_now);
            }

            if (_now is not { OldestTime: > 0 } now)
                return null;

            // The revision was written between the last second that began without it and the first second that began with it.
            (long? before, long after) = Narrow(revision, now.Time + 1);
            if (before is not { } start)
            {
                if (after <= now.OldestTime || !Learn(await AskAsync(now.OldestTime, cancellationToken).ConfigureAwait(true)))
                    return null;

                continue;
            }

            if (after - start <= (isRough ? Math.Max(1, (now.Time - after) / RoughParts) : 1))
                return (start + after) / 2;

            // Most revisions that people look at are recent, so bisect at the geometric mean of the ages.
            long end = now.Time + 2;
            long middle = end - (long)Math.Round(Math.Sqrt((double)(end - after) * (end - start)));
            if (!Learn(await AskAsync(Math.Clamp(middle, start + 1, after - 1), cancellationToken).ConfigureAwait(true)))
                return null;
        }
    }

    /// <summary>The last second that is known to begin without the revision, and the first one that begins with it.</summary>
    private (long? Before, long After) Narrow(long revision, long end)
    {
        int low = 0;
        int high = _known.Count;
        while (low < high)
        {
            int middle = (low + high) / 2;
            (low, high) = _known.GetValueAtIndex(middle) < revision ? (middle + 1, high) : (low, middle);
        }

        return (low == 0 ? null : _known.GetKeyAtIndex(low - 1), low == _known.Count ? end : _known.GetKeyAtIndex(low));
    }

    private bool Learn(RevisionAtResponse? answer)
    {
        // The store may have dropped its oldest times in the meantime, which makes the cached results useless.
        if (answer is not { Revision: > 0 })
        {
            _known.Clear();
            _now = null;
            return false;
        }

        if (_known.Count >= KnownMax)
            _known.Clear();

        _known[answer.Time] = answer.Revision;
        return true;
    }

    private async Task<RevisionAtResponse?> AskAsync(long second, CancellationToken cancellationToken)
    {
        if (!_open.TryGetValue(second, out Task<RevisionAtResponse?>? answer))
            _open[second] = answer = ask(second);

        try
        {
            return await answer.WaitAsync(cancellationToken).ConfigureAwait(true);
        }
        finally
        {
            _open.Remove(second);
        }
    }
}
