using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>Finds the last entry of a WAL that may have changed keys, users or roles.</summary>
internal sealed class LastChangeFinder
{
    private readonly Stack<LogIndex> _changes = [];

    /// <summary>That entry's index; null if none was observed. The entries before the first observed one count as changes.</summary>
    public LogIndex? Last => _changes.TryPeek(out LogIndex last) ? last : null;

    /// <summary>Takes the next entry record, which replaces any earlier ones from its index on.</summary>
    public void Observe(Entry entry)
    {
        while (Last >= entry.Index)
            _changes.Pop();

        if (_changes.Count == 0)
            _changes.Push(new LogIndex(entry.Index.Value - 1));

        if (IsChange(entry))
            _changes.Push(entry.Index);
    }

    // Leases expire even while no client is served, and a recovery revokes them all anyway.
    private static bool IsChange(Entry entry) => entry.IsRequest() && CommandReader.PeekField(entry.Data.Span) is var field
        && (CommandFields.ChangesUsers(field) || (entry.MayWrite() && field != CommandFields.LeaseRevoke));
}
