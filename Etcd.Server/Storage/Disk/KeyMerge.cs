using Etcd.Server.Storage.Index;

namespace Etcd.Server.Storage.Disk;

/// <summary>
/// Merges the keys of several runs in key order; for equal keys, the earlier run has the earlier revisions. Uses a tree of losers (Knuth,
/// volume 3, 5.4.1): a run's next record is compared only with the losers on its path. Most comparisons are of two numbers: eight bytes of
/// each run's key after the prefix that all of them share.
/// </summary>
internal sealed class KeyMerge
{
    // After this many ties per run, recompute the shared prefix.
    private const int TiesPerRun = 16;

    private readonly ExtentIndex.KeyCursor[] _runs;
    private readonly ulong[] _chunks;
    private readonly bool[] _ended;
    private readonly int[] _losers;
    private byte[] _shared = [];
    private int _winner = -1;
    private int _left;
    private int _ties;

    /// <param name="runs">The runs in history order, each at its first record.</param>
    public KeyMerge(IReadOnlyList<ExtentIndex.KeyCursor> runs)
    {
        _runs = [.. runs];
        _left = _runs.Length;
        _chunks = new ulong[_left];
        _ended = new bool[_left];
        _losers = new int[_left];
        _losers.AsSpan().Fill(-1);
        LookAtShared();
        for (int run = _left - 1; run >= 0; run--)
            Enter(run);
    }

    /// <summary>The run with the next record; null at the end.</summary>
    public ExtentIndex.KeyCursor? Current => _left > 0 ? _runs[_winner] : null;

    public void MoveNext()
    {
        int run = _winner;
        if (!_runs[run].MoveNext())
        {
            _ended[run] = true;
            _chunks[run] = ulong.MaxValue;
            _left--;
        }
        else if (!_runs[run].Key.StartsWith(_shared) || _ties > TiesPerRun * _runs.Length)
        {
            LookAtShared();
        }
        else
        {
            _chunks[run] = KeyRecord.Chunk(_runs[run].Key, _shared.Length);
        }

        for (int at = (run + _losers.Length) >> 1; at > 0; at >>= 1)
        {
            if (IsBefore(_losers[at], run))
                (run, _losers[at]) = (_losers[at], run);
        }

        _winner = run;
    }

    // During setup, a run that reaches an empty node waits there for its opponent.
    private void Enter(int run)
    {
        for (int at = (run + _losers.Length) >> 1; at > 0; at >>= 1)
        {
            if (_losers[at] < 0)
            {
                _losers[at] = run;
                return;
            }

            if (IsBefore(_losers[at], run))
                (run, _losers[at]) = (_losers[at], run);
        }

        _winner = run;
    }

    // The order of the runs stays the same; only the numbers used to compare them change.
    private void LookAtShared()
    {
        _ties = 0;
        ReadOnlySpan<byte> shared = default;
        bool any = false;
        for (int run = 0; run < _runs.Length; run++)
        {
            if (_ended[run])
                continue;

            ReadOnlySpan<byte> key = _runs[run].Key;
            shared = any ? shared[..shared.CommonPrefixLength(key)] : key;
            any = true;
        }

        _shared = shared.ToArray();
        for (int run = 0; run < _runs.Length; run++)
        {
            if (!_ended[run])
                _chunks[run] = KeyRecord.Chunk(_runs[run].Key, _shared.Length);
        }
    }

    private bool IsBefore(int a, int b) => _chunks[a] != _chunks[b] ? _chunks[a] < _chunks[b] : IsBeforeByKey(a, b);

    private bool IsBeforeByKey(int a, int b)
    {
        if (_ended[a] || _ended[b])
            return !_ended[a];

        _ties++;
        int order = _runs[a].Key.SequenceCompareTo(_runs[b].Key);
        return order != 0 ? order < 0 : a < b;
    }
}
