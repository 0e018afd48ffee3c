using Etcd.Server.Commands;
using Etcd.Server.Node.Requests;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node.Owner;

/// <summary>
/// Keeps a second attempt of a retryable write out of the leader's log. Every entry extends the log of the leader that appended
/// it (Log Matching), so no log ever has a write twice. Skipping duplicates during apply instead would make etcd members
/// diverge. Only for the thread inside <see cref="RaftOwner"/>, on the leader.
/// </summary>
internal sealed class WriteDeduplicator(IRaft raft, RetryableWriteResults applied, RestoreCommandGuard guard)
{
    // The writes in the log after raft's applied index, as far as _scanned. The results of applied writes cover the earlier
    // ones.
    private readonly HashSet<UInt128> _unapplied = [];
    private readonly Queue<(UInt128 Id, LogIndex Index)> _inOrder = new();
    private readonly List<UInt128> _proposed = [];
    private Entry[] _admitted = [];
    private LogIndex _scanned;
    private Term _term;

    /// <summary>Proposes entries, except duplicates: their members get the result when they apply the first attempt.</summary>
    /// <param name="from">The proposer.</param>
    /// <param name="entries">The entries.</param>
    /// <param name="stale">Receives the request ids of writes that were left out because they are too old to check.</param>
    /// <returns>Raft's result. Unless it is Accepted, nothing was decided.</returns>
    public StepResult Step(MemberId from, ReadOnlySpan<Entry> entries, List<ulong> stale)
    {
        stale.Clear();
        if (_admitted.Length < entries.Length)
            _admitted = new Entry[2 * entries.Length];

        int count = 0;
        foreach (ref readonly Entry entry in entries)
        {
            if (Admits(Read(entry), stale))
                _admitted[count++] = entry;
        }

        // Raft may still drop them; the next scan finds those that it took.
        foreach (UInt128 id in _proposed)
            _unapplied.Remove(id);

        _proposed.Clear();
        StepResult result = count == 0
            ? StepResult.Accepted
            : guard.Step(raft, new Message { Type = MessageType.Prop, From = from, Entries = _admitted.AsMemory(0, count) });
        Array.Clear(_admitted, 0, count);
        if (result != StepResult.Accepted)
            stale.Clear();

        return result;
    }

    private static CommandReader Read(in Entry entry) => entry.Type == EntryType.Normal ? CommandReader.Peek(entry.Data) : default;

    private bool Admits(in CommandReader command, List<ulong> stale)
    {
        if (command.Retryable is not { } write)
            return true;

        if (_proposed.Count == 0)
            Scan();

        bool? isInLog = _unapplied.Contains(write.Id) ? true : applied.Has(write);
        if (isInLog == true)
            return false;

        // A position beyond the log comes from another cluster. A snapshot that is not installed yet hides its entries.
        if (isInLog is null || write.Since > raft.LastIndex || (raft.Applied < raft.ForgottenIndex && write.Since < raft.ForgottenIndex))
        {
            stale.Add(command.RequestId);
            return false;
        }

        _unapplied.Add(write.Id);
        _proposed.Add(write.Id);
        return true;
    }

    private void Scan()
    {
        if (_term != raft.Term)
        {
            // Other leaders may have replaced the end of the log.
            (_term, _scanned) = (raft.Term, default);
            _unapplied.Clear();
            _inOrder.Clear();
        }

        while (_inOrder.TryPeek(out (UInt128 Id, LogIndex Index) first) && first.Index <= raft.Applied)
            _unapplied.Remove(_inOrder.Dequeue().Id);

        _scanned = new LogIndex(Math.Max(_scanned.Value, Math.Max(raft.Applied.Value, raft.ForgottenIndex.Value)));
        while (raft.EntriesFrom(_scanned.Next) is { IsEmpty: false } entries)
        {
            foreach (ref readonly Entry entry in entries)
            {
                if (Read(entry).Retryable is { } write && _unapplied.Add(write.Id))
                    _inOrder.Enqueue((write.Id, entry.Index));
            }

            _scanned = entries[^1].Index;
        }
    }
}
