namespace Etcd.Server.Storage.Times;

/// <summary>
/// Records when each revision was written, to the second, for as long as the history is kept. Each member puts its clock into
/// the requests that it proposes, so the times come from the log, and all members that apply the same entries have the same
/// rows.
/// <para>Times never decrease from one revision to the next: a write from a member whose clock is behind gets the time of the
/// previous write. If no write reaches the last recorded time for a minute, that time came from a clock that was ahead. The
/// rows after the correct time are then dropped, and their revisions count as untimed.</para> The writer thread changes the
/// rows; any thread may read them.
/// </summary>
internal sealed class RevisionTimes
{
    private const int BlockRows = 1024;

    // How long all writes must be behind the last row before that row is considered wrong.
    private const long AheadSeconds = 60;

    private readonly Lock _lock = new();
    private readonly List<TimeBlock> _blocks = [];
    private readonly List<TimeRow> _rows = [];
    private TimeRow _last;
    private long _behindSince;

    /// <summary>The time of the newest revision; 0 if there is none. Any thread.</summary>
    public long LastSecond
    {
        get
        {
            lock (_lock)
                return _last.Second;
        }
    }

    /// <summary>Notes an applied request. Writer thread only. Costs one comparison, except for the first write of a second.</summary>
    /// <param name="revision">The store's revision after it.</param>
    /// <param name="hasChanged">Whether it has written that revision.</param>
    /// <param name="second">The time of the request; 0 if the log does not have it.</param>
    public void Note(long revision, bool hasChanged, long second)
    {
        if ((second == _last.Second && _last.Untimed == 0 && _behindSince == 0) || (!hasChanged && _last.First != 0))
            return;

        lock (_lock)
        {
            if (second == 0)
            {
                if (_last.Untimed == 0 && _last.First != 0)
                    SetLast(_last with { Untimed = revision });
            }
            else if (second > _last.Second)
            {
                _behindSince = 0;
                Add(new TimeRow(revision, second));
            }
            else if (second == _last.Second)
            {
                // The revisions in between were written in this second too.
                _behindSince = 0;
                SetLast(_last with { Untimed = 0 });
            }
            else if (_behindSince == 0 || second < _behindSince)
            {
                _behindSince = second;
            }
            else if (second - _behindSince >= AheadSeconds)
            {
                DropAfter(_behindSince);
                _behindSince = 0;
                Add(new TimeRow(revision, second));
            }
        }
    }

    /// <summary>Forgets the times of compacted revisions. Writer thread only.</summary>
    /// <param name="compactRevision">The oldest revision that can be read.</param>
    public void Cut(long compactRevision)
    {
        lock (_lock)
        {
            int whole = 0;
            while (whole < _blocks.Count && FirstAfter(whole).First <= compactRevision)
                whole++;

            _blocks.RemoveRange(0, whole);
            if (_blocks.Count > 0)
                return;

            int old = _rows.FindLastIndex(row => row.First <= compactRevision);
            if (old > 0)
                _rows.RemoveRange(0, old);
        }
    }

    /// <summary>Finds the newest revision at the beginning of a second. Any thread.</summary>
    /// <param name="second">The second, in Unix time.</param>
    /// <param name="revision">The newest revision that can be read.</param>
    /// <param name="compactRevision">The last compaction's revision.</param>
    public TimeLookup Find(long second, long revision, long compactRevision)
    {
        lock (_lock)
        {
            if (_rows.Count == 0)
                return default;

            // Blocks may begin with rows of compacted revisions.
            TimeRow oldest = Last(row => row.First <= compactRevision, out _) ?? First;
            if (Last(row => row.Second < second, out TimeRow? next) is not { } found || found.Second < oldest.Second)
                return new TimeLookup(0, 0, oldest.Second + 1);

            long latest = next is { } after ? after.First - 1 : Math.Max(revision, found.First);
            return new TimeLookup(found.Untimed == 0 ? latest : found.Untimed - 1, latest, oldest.Second + 1);
        }
    }

    /// <summary>The rows as records, for a checkpoint or a snapshot. Writer thread only.</summary>
    /// <param name="revision">The store's revision.</param>
    public TimeRecords ToRecords(long revision)
    {
        var records = new TimeRecords { Revision = revision, BehindSince = _behindSince };
        records.Blocks.AddRange(_blocks);
        if (_rows.Count > 0)
            records.Blocks.Add(TimeBlock.Of(_rows));

        return records;
    }

    /// <summary>Continues with the times of another state, or starts empty if they do not belong to it. Writer thread only.</summary>
    /// <param name="records">The times.</param>
    /// <param name="revision">The state's revision.</param>
    public void Replace(TimeRecords records, long revision)
    {
        lock (_lock)
        {
            _blocks.Clear();
            _rows.Clear();
            _last = default;
            _behindSince = 0;
            if (records.Revision != revision || records.Blocks.Count == 0)
                return;

            _blocks.AddRange(records.Blocks);
            TakeNewestBlock();
            _last = _rows[^1];
            _behindSince = records.BehindSince;
        }
    }

    private TimeRow First => _blocks.Count > 0 ? _blocks[0].First : _rows[0];

    private TimeRow FirstAfter(int block) => block + 1 < _blocks.Count ? _blocks[block + 1].First : _rows[0];

    private void Add(TimeRow row)
    {
        if (_rows.Count == BlockRows)
        {
            _blocks.Add(TimeBlock.Of(_rows));
            _rows.Clear();
        }

        _rows.Add(row);
        _last = row;
    }

    private void SetLast(TimeRow row)
    {
        _rows[^1] = row;
        _last = row;
    }

    private void DropAfter(long second)
    {
        long untimed = 0;
        while (_rows.Count > 0 && _rows[^1].Second > second)
        {
            untimed = _rows[^1].First;
            _rows.RemoveAt(_rows.Count - 1);
            if (_rows.Count == 0 && _blocks.Count > 0)
                TakeNewestBlock();
        }

        if (_rows.Count > 0 && _rows[^1].Untimed == 0)
            SetLast(_rows[^1] with { Untimed = untimed });
    }

    private void TakeNewestBlock()
    {
        _rows.AddRange(_blocks[^1].Rows());
        _blocks.RemoveAt(_blocks.Count - 1);
    }

    /// <summary>
    /// Finds the last row that satisfies a condition, and the row after it. If the condition holds for a row, it must hold for all
    /// earlier rows.
    /// </summary>
    private TimeRow? Last(Predicate<TimeRow> holds, out TimeRow? next)
    {
        next = null;
        int block = holds(_rows[0]) ? _blocks.Count : _blocks.FindLastIndex(b => holds(b.First));
        if (block < 0)
            return null;

        List<TimeRow> rows = block == _blocks.Count ? _rows : _blocks[block].Rows();
        int at = rows.FindLastIndex(holds);
        if (at + 1 < rows.Count)
            next = rows[at + 1];
        else if (block < _blocks.Count)
            next = FirstAfter(block);

        return rows[at];
    }
}
