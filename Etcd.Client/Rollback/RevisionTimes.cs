using Etcd.Protocol.Historypb;

namespace Etcd.Client;

/// <summary>
/// Finds when revisions were written. A store tells only which revision was the newest at a time, so this narrows the time down question by question. What one
/// search has learnt helps the others, also those that run beside it. Used from one thread at a time, so it stays on
/// the caller's context. The key browser compiles this file too.
/// </summary>
/// <param name="ask">Asks the store for the beginning of a second; 0 for now. Null if it knows no times.</param>
internal sealed class RevisionTimes(Func<long, Task<RevisionAtResponse?>> ask)
{
    // A page may be open for days, beside a store that is written all the time.
    private const int KnownMax = 10_000;

    // "3 h ago" is the same some minutes earlier or later.
    private const int RoughParts = 50;

    // Invariant: the revisions grow with the seconds.
    private readonly SortedList<long, long> _known = [];
    private readonly Dictionary<long, Task<RevisionAtResponse?>> _open = [];
    private RevisionAtResponse? _now;

    /// <summary>Finds when a revision was written; null if that is not known.</summary>
    /// <param name="revision">The revision.</param>
    /// <param name="isRough">Whether a fiftieth of its age more or less does not matter. That takes half as many questions.</param>
    /// <param name="cancellationToken">Ends the search.</param>
    public async Task<DateTimeOffset?> FindAsync(long revision, bool isRough, CancellationToken cancellationToken)
    {
        try
        {
            return await SearchAsync(revision, isRough, cancellationToken).ConfigureAwait(true) is { } second ? DateTimeOffset.FromUnixTimeSeconds(second) : null;
        }
        catch (EtcdException)
        {
            // It is an ornament. What matters on the page is asked for elsewhere, and fails there.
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

            // It was written in the second before which it was not there, and after which it was.
            (long? before, long after) = Narrow(revision, now.Time + 1);
            if (before is not { } start)
            {
                if (after <= now.OldestTime || !Learn(await AskAsync(now.OldestTime, cancellationToken).ConfigureAwait(true)))
                    return null;

                continue;
            }

            if (after - start <= (isRough ? Math.Max(1, (now.Time - after) / RoughParts) : 1))
                return (start + after) / 2;

            // Most of what people look at was written lately. So the middle is that of the ages' sizes.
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
        // The store may have forgotten its oldest times meanwhile. Then what was known of them leads nowhere.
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
