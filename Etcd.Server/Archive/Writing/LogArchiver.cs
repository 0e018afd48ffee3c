using Etcd.Server.Alarms;
using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.RaftWire;
using Etcd.Server.Wal;

namespace Etcd.Server.Archive.Writing;

/// <summary>Copies the committed entries of a member's WAL to a timeline, one chunk at a time. One thread at a time.</summary>
internal sealed class LogArchiver : IDisposable
{
    // Each delete is a request that delays the next chunk. A chunk makes at most one object obsolete, so two deletes per chunk
    // catch up.
    private const int DeletesPerChunk = 2;

    private readonly ArchiveDependencies _dependencies;
    private readonly WalTailReader _tail;

    // A thread that hangs in the archive must not keep the log of a stopped member open.
    private readonly CancellationTokenRegistration _abandonment;
    private readonly MemoryStream _chunk = new();
    private readonly List<(LogChunkName Name, byte[] Content)> _recent = [];
    private readonly Queue<LogChunkName> _obsolete = [];
    private readonly LogIndex _begins;
    private LogChunkName[] _joined = [];
    private int _recentBytes;
    private long _revision;
    private long _second;
    private bool _endsRedacted;
    private Task? _anchor;

    /// <summary>
    /// Begins a timeline's log with the last entry of its first state. That entry, or else an anchor after it, lets the next leader prove
    /// that its log continues this one.
    /// </summary>
    /// <exception cref="WalException">The WAL segment with this entry has been purged.</exception>
    public LogArchiver(ArchiveDependencies dependencies, TimelineName timeline, FullStateName first)
    {
        (_dependencies, Timeline, _begins, _revision, _second) = (dependencies, timeline, first.Index, first.Revision, first.Second);
        _tail = new WalTailReader(dependencies.Files, dependencies.LogFolder, first.Index);
        _abandonment = dependencies.Abandoned.Register(_tail.Dispose);
    }

    /// <summary>Continues a timeline (<see cref="OwnLineage.CanContinue"/>). A gap in its log is left to the audit.</summary>
    public LogArchiver(ArchiveDependencies dependencies, Timeline timeline)
    {
        LogChunkName end = timeline.Chunks.MaxBy(static p => p.Last.Value);
        (_dependencies, Timeline, _begins, _revision, _second) = (dependencies, timeline.Name, timeline.States[0].Index, end.Revision, end.Second);
        HasRequest = true;
        _tail = new WalTailReader(dependencies.Files, dependencies.LogFolder, end.Last.Next);
        _abandonment = dependencies.Abandoned.Register(_tail.Dispose);
    }

    public TimelineName Timeline { get; }

    /// <summary>Size of the entries copied so far.</summary>
    public long Bytes { get; private set; }

    /// <summary>
    /// Whether the last copied entry is a live restore (<see cref="CommandFields.SwitchState"/>), whose state is not in the log.
    /// That entry ends the timeline and tells readers until when the timeline is valid. A new timeline must begin.
    /// </summary>
    public bool HasEnded { get; private set; }

    /// <summary>Whether the timeline has a request, without which no other member can recognize it (<see cref="LogComparison"/>).</summary>
    public bool HasRequest { get; private set; }

    /// <summary>The last entry that was copied.</summary>
    public LogIndex Last => new(_tail.Entries.First.Value - 1);

    /// <summary>The chunks written since the audit last cleared this.</summary>
    public List<LogChunkName> Written { get; } = [];

    /// <summary>Copies at most one chunk of committed entries that are not archived yet.</summary>
    /// <returns>Whether there is more.</returns>
    /// <exception cref="WalException">WAL segments were purged before they were copied, or are corrupt.</exception>
    /// <exception cref="IOException">The archive cannot be written.</exception>
    public bool RunOnce()
    {
        if (HasEnded)
            return false;

        _dependencies.Abandoned.ThrowIfCancellationRequested();
        // Read the revision first, so that the entries up to the applied index are certain to reach it.
        long revision = _dependencies.Node.AppliedRevision;
        LogIndex applied = _dependencies.Node.Applied;
        bool hasMore = _tail.Read(applied, _dependencies.Options.ChunkBytes);
        EncodedEntryBuffer entries = _tail.Entries;
        LogIndex last = _tail.Final < applied ? _tail.Final : applied;
        if (last >= entries.First)
        {
            if (FindSwitch(last) is { } end)
            {
                HasEnded = true;
                last = end.Index;
                _revision = Math.Max(_revision, _dependencies.PinnedRestores.ReplacedAt(last));
            }
            else if (last == applied)
            {
                _revision = Math.Max(_revision, revision);
            }

            _second = LastSecond(last) ?? _second;
            var name = new LogChunkName(entries.First, last, _revision, _second);
            _chunk.SetLength(0);
            LogChunkCodec.Write(WithoutCredentials(last), _dependencies.Owner, _chunk);
            Write(name, _chunk.GetBuffer().AsMemory(0, (int)_chunk.Length));
            if (_endsRedacted && !hasMore)
                ProposeAnchor();

            int bytes = entries.Bytes;
            entries.DropThrough(last);
            bytes -= entries.Bytes;
            Bytes += bytes;
            MergeChunks(name, bytes);
            for (int i = 0; i < DeletesPerChunk && _obsolete.TryDequeue(out LogChunkName obsolete); i++)
                _dependencies.Deletes.DeleteUnlessPaused(Timeline.Log + obsolete);
        }

        if (!HasRequest && !hasMore && _anchor is null or { IsFaulted: true })
            ProposeAnchor();

        return hasMore && !HasEnded;
    }

    /// <summary>Copies everything that is committed.</summary>
    public void CatchUp()
    {
        while (RunOnce())
        {
        }
    }

    private IEnumerable<ReadOnlyMemory<byte>> WithoutCredentials(LogIndex last)
    {
        for (LogIndex index = _tail.Entries.First; index <= last; index = index.Next)
        {
            if (EntryCodec.TryRead(_tail.Entries[index], out Entry entry) && entry.Redacted() is { } redacted)
            {
                byte[] encoded = new byte[EntryCodec.Size(redacted)];
                EntryCodec.Write(encoded, redacted);
                _endsRedacted = true;
                yield return encoded;
            }
            else
            {
                _endsRedacted &= !entry.IsRequest();
                HasRequest |= entry.IsRequest();
                yield return _tail.Entries[index];
            }
        }
    }

    /// <summary>
    /// Proposes a request that changes nothing, so that <see cref="LogComparison"/> has a recent one to compare. If clients only
    /// sign in and read, the last unredacted request would eventually be purged from the WAL, and no leader could continue the
    /// timeline.
    /// </summary>
    private void ProposeAnchor() =>
        _anchor = _dependencies.Node.ProposeAsync(RaftCommand.Create(RaftCommandKind.Alarm, AlarmCommands.List())).MayFailLate();

    private void Write(LogChunkName name, ReadOnlyMemory<byte> content)
    {
        Written.Add(name);
        _dependencies.Target.Write(Timeline.Log + name, content);
    }

    /// <summary>The time of the last request. The current time would overstate what the chunk covers while archiving lags.</summary>
    private long? LastSecond(LogIndex last)
    {
        for (ulong index = last.Value; index >= _tail.Entries.First.Value; index--)
        {
            if (EntryCodec.TryRead(_tail.Entries[new LogIndex(index)], out Entry entry) && entry.Second() is > 0 and var second
                && entry.Redacted() is null)
            {
                return second;
            }
        }

        return null;
    }

    /// <summary>
    /// Merges small chunks into one by concatenating them, which gzip allows. Otherwise, one chunk per second would add up to
    /// millions in a month. The originals are deleted only after the next merge, because a concurrent listing could miss both the
    /// new object and the deleted ones.
    /// </summary>
    private void MergeChunks(LogChunkName name, int bytes)
    {
        if (_recent.Count == 0 && bytes >= _dependencies.Options.ChunkBytes)
            return;

        _recent.Add((name, _chunk.ToArray()));
        _recentBytes += bytes;
        if (_recent.Count < _dependencies.Options.ChunksPerMerge && _recentBytes < _dependencies.Options.ChunkBytes)
            return;

        if (_recent.Count > 1)
        {
            Write(name with { First = _recent[0].Name.First }, _recent.SelectMany(r => r.Content).ToArray());
            foreach (LogChunkName joined in _joined)
                _obsolete.Enqueue(joined);

            _joined = [.. _recent.Select(r => r.Name)];
        }

        _recent.Clear();
        _recentBytes = 0;
    }

    /// <summary>Looks for the entry that ends the timeline (<see cref="HasEnded"/>).</summary>
    private Entry? FindSwitch(LogIndex last)
    {
        for (LogIndex index = _tail.Entries.First; index <= last; index = index.Next)
        {
            if (index > _begins && EntryCodec.TryRead(_tail.Entries[index], out Entry entry) && entry.IsSwitch())
                return entry;
        }

        return null;
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _abandonment.Dispose();
        _tail.Dispose();
    }
}
