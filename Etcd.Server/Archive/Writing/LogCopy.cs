using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Wal;

namespace Etcd.Server.Archive.Writing;

/// <summary>Copies the committed part of a member's log to a timeline, piece by piece. One thread at a time.</summary>
internal sealed class LogCopy : IDisposable
{
    private readonly ArchiveSource _source;
    private readonly ArchiveOptions _options;
    private readonly ArchiveLag _lag;
    private readonly IArchiveTarget _target;
    private readonly LogTail _tail;
    private readonly MemoryStream _piece = new();
    private readonly List<(PieceName Name, byte[] Content)> _recent = [];
    private PieceName[] _joined = [];
    private int _recentBytes;
    private readonly LogIndex _begins;
    private long _revision;

    private LogCopy(
        ArchiveSource source, ArchiveOptions options, ArchiveLag lag, IArchiveTarget target, TimelineName timeline, LogIndex begins, LogTail tail, long revision)
    {
        // The first state has this entry.
        _begins = begins;
        (_source, _options, _lag, _target, _tail, _revision) = (source, options, lag, target, tail, revision);
        Timeline = timeline;
    }

    public TimelineName Timeline { get; }

    /// <summary>Size of the entries copied so far.</summary>
    public long Bytes { get; private set; }

    /// <summary>
    /// Whether the last entry has restored a state that is not in the log (<see cref="CommandFields.SwitchState"/>). It ends the timeline, so that a reader
    /// knows up to when it holds. A new one must begin.
    /// </summary>
    public bool IsOver { get; private set; }

    /// <summary>The next entry to copy.</summary>
    public LogIndex Next => _tail.Entries.First;

    /// <summary>Begins a timeline.</summary>
    /// <param name="source">The member.</param>
    /// <param name="options">The settings.</param>
    /// <param name="lag">Is told how far the copy is.</param>
    /// <param name="target">The archive.</param>
    /// <param name="timeline">The new timeline.</param>
    /// <param name="from">
    /// The first entry to copy: the last one of the first state. The state needs it no more, but it proves to the next leader that its log continues
    /// this one.
    /// </param>
    /// <param name="revision">The store's revision after that entry.</param>
    /// <exception cref="WalException">The log's files with this entry are deleted.</exception>
    public static LogCopy Begin(
        ArchiveSource source, ArchiveOptions options, ArchiveLag lag, IArchiveTarget target, TimelineName timeline, LogIndex from, long revision)
    {
        var tail = new LogTail(source.Files, source.LogFolder, from);
        try
        {
            tail.Read(source.Node.Applied, 1);
            return new LogCopy(source, options, lag, target, timeline, from, tail, revision);
        }
        catch
        {
            tail.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Continues a timeline if the member's log has the timeline's last request. It has an id that no other request has, so this is the same log.
    /// </summary>
    /// <param name="source">The member. It has applied everything that was committed when the timeline was listed.</param>
    /// <param name="options">The settings.</param>
    /// <param name="lag">Is told how far the copy is.</param>
    /// <param name="target">The archive.</param>
    /// <param name="timeline">The timeline.</param>
    /// <returns>Null if the log does not continue it, or does not reach back to its end.</returns>
    /// <exception cref="InvalidDataException">The end of the timeline is damaged, or of a newer version.</exception>
    public static LogCopy? Continue(ArchiveSource source, ArchiveOptions options, ArchiveLag lag, IArchiveTarget target, Timeline timeline)
    {
        LogIndex applied = source.Node.Applied;
        if (timeline.End is not { } end || end.Last > applied)
            return null;

        Archive.Timeline.RequireKnown(target, timeline.Name);
        // A restore ends a timeline. The first entry does not count: the first state already has it.
        if (LastRequest(target, timeline) is not { } last || (last.Index > timeline.States[0].Index && IsSwitch(last)))
            return null;

        try
        {
            using (var tail = new LogTail(source.Files, source.LogFolder, last.Index))
            {
                tail.Read(applied, 1);
                if (!EntryCodec.TryRead(tail.Entries[last.Index], out Entry own) || own.Term != last.Term || !own.Data.Span.SequenceEqual(last.Data.Span))
                    return null;
            }

            return new LogCopy(
                source, options, lag, target, timeline.Name, timeline.States[0].Index, new LogTail(source.Files, source.LogFolder, end.Last.Next), timeline.LastRevision);
        }
        catch (WalException e) when (e.Error is WalError.FileNotFound or WalError.SliceOutOfRange)
        {
            // The log begins later.
            return null;
        }
    }

    private static Entry? LastRequest(IArchiveTarget target, Timeline timeline)
    {
        foreach (PieceName piece in timeline.After(new LogIndex(timeline.States[^1].Index.Value - 1)).Reverse())
        {
            // Changes of members at the start of a cluster, and the first entry of a leader, may be the same in another log.
            if (target.Read(timeline.Name.Log + piece) is { } content
                && LogPiece.Decode(piece, content).FindLast(static e => e.Type == EntryType.Normal && !e.Data.IsEmpty) is { Data.IsEmpty: false } found)
            {
                return found;
            }
        }

        return null;
    }

    /// <summary>Copies what is committed and not copied yet, up to one piece.</summary>
    /// <returns>Whether there is more.</returns>
    /// <exception cref="WalException">The log's files were deleted before they were copied, or are damaged.</exception>
    /// <exception cref="IOException">The archive cannot be written.</exception>
    public bool RunOnce()
    {
        if (IsOver)
            return false;

        long time = _source.Clock.GetTimestamp();
        // In this order: the entries up to the applied one reach the revision.
        long revision = _source.Node.AppliedRevision;
        LogIndex applied = _source.Node.Applied;
        bool hasMore = _tail.Read(applied, _options.PieceBytes);
        EntryRun entries = _tail.Entries;
        LogIndex last = _tail.Final < applied ? _tail.Final : applied;
        if (last >= entries.First)
        {
            long second = _source.Clock.GetUtcNow().ToUnixTimeSeconds();
            if (FindSwitch(last) is { } end)
            {
                IsOver = true;
                last = end.Index;
                _revision = Math.Max(_revision, _source.ReplacedAt(last));
                // Later seconds belong to the next timeline.
                second = CommandReader.Read(end.Data).Second is > 0 and var switched ? Math.Min(second, switched) : second;
            }
            else if (last == applied)
            {
                _revision = Math.Max(_revision, revision);
            }

            var name = new PieceName(entries.First, last, _revision, second);
            _piece.SetLength(0);
            LogPiece.Write(entries, last, _source.Owner, _piece);
            _target.Write(Timeline.Log + name, _piece.GetBuffer().AsMemory(0, (int)_piece.Length));
            int bytes = entries.Bytes;
            entries.DropThrough(last);
            bytes -= entries.Bytes;
            Bytes += bytes;
            Join(name, bytes);
        }

        if (!hasMore)
            _lag.Archived(time);

        return hasMore;
    }

    /// <summary>
    /// A piece a second would be millions in a month. So small ones are replaced by one that has their contents one after the other, which gzip allows.
    /// They are deleted when the next ones are joined: somebody who lists the archive at this moment may see neither the new object nor deleted ones.
    /// </summary>
    private void Join(PieceName name, int bytes)
    {
        if (_recent.Count == 0 && bytes >= _options.PieceBytes)
            return;

        _recent.Add((name, _piece.ToArray()));
        _recentBytes += bytes;
        if (_recent.Count < _options.PiecesJoined && _recentBytes < _options.PieceBytes)
            return;

        if (_recent.Count > 1)
        {
            _target.Write(Timeline.Log + (name with { First = _recent[0].Name.First }), _recent.SelectMany(r => r.Content).ToArray());
            foreach (PieceName joined in _joined)
                _target.Delete(Timeline.Log + joined);

            _joined = [.. _recent.Select(r => r.Name)];
        }

        _recent.Clear();
        _recentBytes = 0;
    }

    /// <summary>Looks for the entry that ends the timeline (<see cref="IsOver"/>).</summary>
    private Entry? FindSwitch(LogIndex last)
    {
        for (LogIndex index = _tail.Entries.First; index <= last; index = index.Next)
        {
            if (index > _begins && EntryCodec.TryRead(_tail.Entries[index], out Entry entry) && IsSwitch(entry))
                return entry;
        }

        return null;
    }

    private static bool IsSwitch(in Entry entry) =>
        entry.Type == EntryType.Normal && CommandFields.IsSwitch(CommandReader.PeekField(entry.Data.Span));

    /// <inheritdoc/>
    public void Dispose() => _tail.Dispose();
}
