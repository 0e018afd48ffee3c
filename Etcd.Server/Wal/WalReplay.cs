using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.RaftWire;

namespace Etcd.Server.Wal;

/// <summary>
/// Rebuilds raft's state from a log's records, starting at a snapshot. Skips entries up to the snapshot. An entry with an existing index
/// replaces that entry and all after it, as it did in the log. A snapshot that came from the leader, recognized by a last entry that the log
/// lacks, replaces everything.
/// <para>The CRC covers a record's data but not its type, so a corrupt type could turn an entry into a hard state or the reverse. Raft's
/// guarantees tell them apart: terms never fall and do not jump, a member votes once per term, the commit index neither falls nor exceeds the
/// log, and committed entries are never replaced. A log that breaks them is refused.</para>
/// </summary>
/// <param name="from">The snapshot to start at.</param>
/// <param name="keepEntries">Whether to keep the entries, or only facts about them.</param>
/// <param name="keepsData">Selects the entries whose data to keep; null for all.</param>
/// <param name="observe">Receives every entry in the order of the records, including those that are skipped or replaced.</param>
internal sealed class WalReplay(WalSnapshotMark from, bool keepEntries = true, Func<Entry, bool>? keepsData = null, Action<Entry>? observe = null)
{
    private byte[]? _metadata;
    private ulong _lastIndex;
    private Term _lastTerm;
    private ulong _highestTerm = from.Term.Value;
    private WalRecord _lastState;
    private bool _foundSnapshot;
    private Term _termAtFrom;

    public ReadOnlyMemory<byte> Metadata => _metadata;

    public HardState HardState { get; private set; }

    public List<Entry> Entries { get; } = [];

    /// <summary>Index of the last entry, or of the snapshot if no entries follow it.</summary>
    public LogIndex LastIndex => from.Index + (ulong)Entries.Count;

    /// <summary>Index of the last entry or snapshot that was read, kept or not.</summary>
    public LogIndex LastRead => new(_lastIndex);

    /// <summary>The term of <see cref="LastRead"/>.</summary>
    public Term LastReadTerm => _lastTerm;

    /// <summary>The term of <see cref="LastIndex"/>.</summary>
    public Term LastTerm => Entries.Count == 0 ? from.Term : Entries[^1].Term;

    /// <summary>
    /// Whether the log contains the starting point. The store's checkpoints leave no record in it, but the entry at that position is there.
    /// </summary>
    public bool IsConnected => _foundSnapshot || (from.Term != Term.Zero && _termAtFrom == from.Term);

    /// <summary>The snapshot records, in log order, without those that the log does not continue.</summary>
    public List<WalSnapshotMark> Snapshots { get; } = [];

    /// <summary>The highest index in <see cref="Snapshots"/>; zero if there are none.</summary>
    public LogIndex LastSnapshot => Snapshots.Select(static mark => mark.Index).DefaultIfEmpty().Max();

    /// <summary>Reads to the end of the log. Returns <see cref="ReadOutcome.Torn"/> if it ends in a torn write.</summary>
    public ReadOutcome ReadAll(RecordReader reader)
    {
        Segment? segment = null;
        int inSegment = 0;
        while (true)
        {
            ReadOutcome outcome = reader.Next(out WalRecord record);
            if (outcome != ReadOutcome.Record)
                return outcome;

            if (!ReferenceEquals(segment, record.Segment))
            {
                segment = record.Segment;
                inSegment = 0;
                _lastIndex = Math.Max(_lastIndex, Math.Max(segment.Name.Index, 1) - 1);
            }

            CheckHead(record, inSegment++);
            Take(record);
        }
    }

    /// <summary>Makes the checks that are possible only at the end.</summary>
    public void Finish(RecordReader reader)
    {
        if (_metadata is null)
            throw new WalException(WalError.Malformed, "wal: no metadata record", reader.Segment.Path, 0);

        if (!IsConnected)
        {
            throw new WalException(
                WalError.SnapshotNotFound, $"wal: snapshot not found: no record of index {from.Index}, term {from.Term}");
        }

        if (HardState.Commit > LastIndex)
        {
            throw _lastState.Refuse(
                WalError.Malformed, $"wal: hard state commits index {HardState.Commit} but the log ends at {LastIndex}");
        }

        if (Entries.Count > 0 && Entries[0].Term < from.Term)
        {
            throw new WalException(
                WalError.Malformed,
                $"wal: entry {Entries[0].Index} has term {Entries[0].Term} after a snapshot of term {from.Term}",
                reader.Segment.Path,
                reader.Offset);
        }
    }

    /// <summary>Each segment begins with the chain's CRC and the metadata. CRC records occur nowhere else.</summary>
    private static void CheckHead(in WalRecord record, int position)
    {
        bool right = position switch
        {
            0 => record.Type == RecordType.Crc,
            1 => record.Type == RecordType.Metadata,
            _ => record.Type != RecordType.Crc,
        };
        if (!right)
            throw record.Refuse(WalError.Malformed, $"wal: unexpected block type {(int)record.Type} as record {position} of a file");
    }

    private void Take(in WalRecord record)
    {
        switch (record.Type)
        {
            case RecordType.Entry:
                TakeEntry(record);
                break;
            case RecordType.State:
                TakeState(record);
                break;
            case RecordType.Metadata:
                TakeMetadata(record);
                break;
            case RecordType.Snapshot:
                TakeSnapshot(record);
                break;
            case RecordType.Crc:
                break;
            default:
                throw record.Refuse(WalError.Malformed, $"wal: unexpected block type {(int)record.Type}");
        }
    }

    private void TakeEntry(in WalRecord record)
    {
        if (!EntryCodec.TryRead(record.Data, out Entry entry) || entry.Type > EntryType.ConfChangeV2 || entry.Term == Term.Zero
            || entry.Index == LogIndex.Zero || entry.Term.Value > _highestTerm + Limits.TermJumpMax)
        {
            throw record.Refuse(WalError.Malformed, "wal: the record is not an entry");
        }

        if (entry.Index <= HardState.Commit && entry.Index > from.Index && entry.Index.Value <= _lastIndex)
            throw record.Refuse(WalError.Malformed, $"wal: entry {entry.Index} replaces a committed one (commit {HardState.Commit})");

        observe?.Invoke(entry);
        if (entry.Index <= from.Index)
        {
            // This entry replaced all the entries after it.
            Entries.Clear();
            _termAtFrom = entry.Index == from.Index ? entry.Term : default;
        }
        else if (keepEntries)
        {
            Place(record, entry);
        }

        // A leader's snapshot was being received when the member ended, and it has continued with the log instead.
        if (Snapshots.Count > 0 && Snapshots[^1].Index >= entry.Index)
            Snapshots.RemoveAll(mark => mark.Index >= entry.Index);

        _lastIndex = entry.Index.Value;
        _lastTerm = entry.Term;
        _highestTerm = Math.Max(_highestTerm, entry.Term.Value);
    }

    private void Place(in WalRecord record, in Entry entry)
    {
        ulong position = entry.Index.Value - from.Index.Value - 1;
        if (position > (ulong)Entries.Count)
        {
            throw record.Refuse(
                WalError.SliceOutOfRange,
                $"wal: slice bounds out of range, snapshot[Index: {from.Index}, Term: {from.Term}], "
                + $"current entry[Index: {entry.Index}, Term: {entry.Term}], len(ents): {Entries.Count}");
        }

        Entries.RemoveRange((int)position, Entries.Count - (int)position);
        Term before = Entries.Count == 0 ? default : Entries[^1].Term;
        if (entry.Term < before)
            throw record.Refuse(WalError.Malformed, $"wal: entry {entry.Index} has term {entry.Term} after term {before}");

        // Copy the data, because it is a slice of a whole chunk.
        Entries.Add(keepsData is null ? entry : entry with { Data = keepsData(entry) ? LargeArrayAllocator.Copy(entry.Data.Span) : default });
    }

    private void TakeState(in WalRecord record)
    {
        if (!HardStateCodec.TryRead(record.Data.Span, out HardState state) || state.IsEmpty)
            throw record.Refuse(WalError.Malformed, "wal: the record is not a hard state");

        HardState before = HardState;
        bool changedVote = state.Term == before.Term && !before.Vote.IsNone && state.Vote != before.Vote;
        if (state.Term < before.Term || state.Commit < before.Commit || changedVote)
            throw record.Refuse(WalError.Malformed, $"wal: hard state {state} after {before}");

        HardState = state;
        _lastState = record;
        _highestTerm = Math.Max(_highestTerm, state.Term.Value);
    }

    private void TakeMetadata(in WalRecord record)
    {
        if (_metadata is not null && !record.Data.Span.SequenceEqual(_metadata))
            throw record.Refuse(WalError.MetadataConflict, "wal: conflicting metadata found");

        _metadata ??= record.Data.ToArray();
    }

    private void TakeSnapshot(in WalRecord record)
    {
        if (!SnapshotMarkCodec.TryRead(record.Data.Span, out WalSnapshotMark mark))
            throw record.Refuse(WalError.Malformed, "wal: the record is not a snapshot");

        if (mark.Index == from.Index)
        {
            if (mark.Term != from.Term)
            {
                throw record.Refuse(
                    WalError.SnapshotMismatch, $"wal: snapshot mismatch: index {mark.Index} has term {mark.Term}, not {from.Term}");
            }

            _foundSnapshot = true;
            if (_termAtFrom != mark.Term)
                Entries.Clear();
        }

        Snapshots.Add(mark);
        if (mark.Index.Value >= _lastIndex)
            (_lastIndex, _lastTerm) = (mark.Index.Value, mark.Term);
    }
}
