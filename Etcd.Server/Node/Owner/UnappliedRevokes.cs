using System.Collections.Concurrent;
using Etcd.Server.Commands;
using Etcd.Server.Node.Apply;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Owner;

/// <summary>
/// Tracks the entries in a leader's log that are not applied yet and may revoke a lease. Another member may already have
/// acknowledged them, so a renewal of that lease must wait for them. No other renewal needs to wait for apply.
/// </summary>
internal sealed class UnappliedRevokes(ApplyProgress progress)
{
    // A wildcard for all leases. No real lease has this ID.
    private static readonly LeaseId AnyLease = LeaseId.None;

    private readonly ConcurrentDictionary<LeaseId, LogIndex> _last = new();
    private readonly Queue<KeyValuePair<LeaseId, LogIndex>> _inOrder = new();

    /// <summary>Any thread.</summary>
    public bool MayEnd(LeaseId lease) => IsUnapplied(lease) || IsUnapplied(AnyLease);

    /// <summary>Notes a leader's new entries before they can be committed. Owner only.</summary>
    public void Add(ReadOnlySpan<Entry> entries)
    {
        while (_inOrder.TryPeek(out KeyValuePair<LeaseId, LogIndex> first) && first.Value <= progress.Applied)
            _last.TryRemove(_inOrder.Dequeue());

        foreach (ref readonly Entry entry in entries)
        {
            int field = entry.Type == EntryType.Normal ? CommandReader.PeekField(entry.Data.Span) : 0;
            if (field is CommandFields.LeaseRevoke or CommandFields.SwitchState)
            {
                LeaseId lease = field == CommandFields.LeaseRevoke ? LeaseCommands.RevokedBy(entry.Data) : AnyLease;
                _last[lease] = entry.Index;
                _inOrder.Enqueue(new(lease, entry.Index));
            }
        }
    }

    private bool IsUnapplied(LeaseId lease) => _last.TryGetValue(lease, out LogIndex index) && index > progress.Applied;
}
