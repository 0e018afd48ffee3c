using Etcd.Server.Commands;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.RaftWire;
using Etcd.Server.Wal;

namespace Etcd.Server.Archive.Writing;

/// <summary>How archived entries relate to a member's log.</summary>
internal enum LogRelation
{
    /// <summary>Nothing can be compared: the member's log begins later, or the chunks are corrupt.</summary>
    Unknown,
    Same,
    Different,

    /// <summary>
    /// The archived entries end after the member's applied index. If the member has applied everything committed, they belong to
    /// another log.
    /// </summary>
    Ahead,
}

/// <summary>
/// Compares the last request in some archived chunks with a member's log. Request IDs are unique, so only the same log has that
/// request.
/// </summary>
/// <param name="Relation">The result.</param>
/// <param name="LastRequest">The request that was compared.</param>
/// <param name="Corruption">The corruption in a chunk that was read; null if there was none.</param>
internal readonly record struct LogComparison(LogRelation Relation, Entry LastRequest = default, string? Corruption = null)
{
    public static LogComparison Of(ArchiveDependencies dependencies, TimelineName timeline, IEnumerable<LogChunkName> pieces)
    {
        LogIndex applied = dependencies.Node.Applied;
        string? damage = null;
        Entry? end = null;
        foreach (LogChunkName piece in pieces.OrderByDescending(static p => p.Last.Value))
        {
            if (piece.Last > applied)
                return new LogComparison(LogRelation.Ahead);

            if (dependencies.Target.Read(timeline.Log + piece) is not { } content)
                continue;

            (List<Entry> entries, string? fault) = LogChunkCodec.Decode(piece, content);
            damage ??= fault;
            end ??= entries is [.., var last] ? last : null;
            // A cluster's first membership changes, and a leader's first entry, may be the same in another log.
            if (entries.FindLast(static e => e.IsRequest()) is not { Data.IsEmpty: false } request)
                continue;

            LogRelation relation = Find(dependencies, request, applied);
            // Redacted entries may follow, where a member that started from an old volume has writes of another term.
            if (relation == LogRelation.Same && end?.Index > request.Index)
                relation = Find(dependencies, end.Value, applied);

            return new LogComparison(relation, request, damage);
        }

        // Without a request to compare, an equal term proves nothing, but a different term proves that the logs differ.
        bool differs = end is { } only && Find(dependencies, only, applied) == LogRelation.Different;
        return new LogComparison(differs ? LogRelation.Different : LogRelation.Unknown, Corruption: damage);
    }

    /// <summary>Whether an error means that the member's log no longer has an entry.</summary>
    public static bool IsPurged(WalException error) => error.Error is WalError.FileNotFound or WalError.SliceOutOfRange;

    private static LogRelation Find(ArchiveDependencies dependencies, in Entry archived, LogIndex applied)
    {
        try
        {
            using var tail = new WalTailReader(dependencies.Files, dependencies.LogFolder, archived.Index);
            tail.Read(applied, 1);
            return EntryCodec.TryRead(tail.Entries[archived.Index], out Entry own)
                && own.Term == archived.Term
                && (!archived.IsRequest() || own.Data.Span.SequenceEqual(archived.Data.Span)) ? LogRelation.Same : LogRelation.Different;
        }
        catch (WalException e) when (IsPurged(e))
        {
            return LogRelation.Unknown;
        }
    }
}
