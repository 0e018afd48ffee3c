using Etcd.Server.Primitives;

namespace Etcd.Server.Raft;

/// <summary>
/// Entries passed to the WAL that are not yet reported durable, oldest first. An entry may be replaced while it is being written, and later
/// return with the same index and term. The report of the first write must then not make it durable, because the write in between may be the
/// last to survive a crash. So each write is stored with the index that its report will still prove, and a replacement lowers that index.
/// </summary>
internal sealed class PendingAppends
{
    private (LogIndex Index, Term Term, LogIndex Proves)[] _ring = new (LogIndex, Term, LogIndex)[8];
    private int _first;
    private int _count;

    /// <summary>Adds a write.</summary>
    /// <param name="index">The index of its last entry.</param>
    /// <param name="term">The term at that index.</param>
    public void Add(LogIndex index, Term term)
    {
        if (_count == _ring.Length)
        {
            var larger = new (LogIndex, Term, LogIndex)[_ring.Length * 2];
            for (int i = 0; i < _count; i++)
                larger[i] = _ring[Place(i)];

            _ring = larger;
            _first = 0;
        }

        _ring[Place(_count++)] = (index, term, index);
    }

    /// <summary>All entries from an index on are replaced.</summary>
    public void ReplacedFrom(LogIndex index)
    {
        var last = new LogIndex(index.Value - 1);
        for (int i = 0; i < _count; i++)
        {
            if (_ring[Place(i)].Proves > last)
                _ring[Place(i)].Proves = last;
        }
    }

    /// <summary>A write, and all before it, are durable.</summary>
    /// <returns>The index up to which this proves the current log durable; zero if no pending write ends here.</returns>
    public LogIndex Take(LogIndex index, Term term)
    {
        LogIndex proves = default;
        for (int i = 0; i < _count; i++)
        {
            (LogIndex Index, Term Term, LogIndex Proves) report = _ring[Place(i)];
            proves = report.Proves > proves ? report.Proves : proves;
            if (report.Index == index && report.Term == term)
            {
                _first = Place(i + 1);
                _count -= i + 1;
                return proves;
            }
        }

        return default;
    }

    private int Place(int at) => (_first + at) & (_ring.Length - 1);
}
