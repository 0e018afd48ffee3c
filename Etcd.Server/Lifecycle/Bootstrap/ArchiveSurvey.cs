using Etcd.Server.Archive;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle.Bootstrap;

/// <summary>The kind of data that a member without data finds in the archive.</summary>
internal enum ArchiveContent
{
    Unread,
    Unreadable,
    Nothing,

    /// <summary>Only the data of other clusters.</summary>
    Foreign,

    /// <summary>One history of this cluster.</summary>
    Own,

    /// <summary>One history, which a running cluster is writing.</summary>
    Written,
    Several,
}

/// <summary>The result of inspecting the archive for a member without data.</summary>
/// <param name="Content">The kind of data in the archive.</param>
/// <param name="Detail">A description of the histories, or the error.</param>
/// <param name="Restorable">The end of the only history, if it has just been found unchanged for long enough.</param>
internal sealed record ArchiveFinding(ArchiveContent Content, string Detail = "", ArchiveEnd? Restorable = null)
{
    /// <summary>Whether the archive's directory does not exist.</summary>
    public bool IsMissing { get; init; }

    public bool AllowsFounding => Content is ArchiveContent.Nothing or ArchiveContent.Foreign;
}

/// <summary>
/// Inspects the archive for a member without data. It runs in the background, because an object store may take long to fail,
/// and the member must keep responding to its peers.
/// </summary>
internal sealed class ArchiveSurvey(LifecycleParts parts)
{
    private volatile ArchiveFinding _last = new(parts.Options.Archive.Name.Length > 0 ? ArchiveContent.Unread : ArchiveContent.Nothing);
    private Task<ArchiveFinding>? _looking;
    private long? _lookedAt;
    private (string? Text, long Since, bool HasChanged, ArchiveEnd? End) _activity;

    /// <summary>The latest finding. A finding that allows founding a cluster is final. Any thread.</summary>
    public ArchiveFinding Last => _last;

    /// <summary>Returns the latest finding, and starts another inspection if one is due.</summary>
    public ArchiveFinding Poll(CancellationToken cancellation)
    {
        if (_looking is { IsCompleted: true })
        {
            ArchiveFinding fresh = _looking.GetAwaiter().GetResult();
            (_last, _looking, _lookedAt) = (fresh with { Restorable = null }, null, parts.Clock.GetTimestamp());
            return fresh;
        }

        if (!_last.AllowsFounding && (_lookedAt is not { } at || parts.Clock.GetElapsedTime(at) >= ClusterArchive.QuietTime(parts.Options) / 4))
            _looking ??= LongWork.RunAsync(() => Look(cancellation), CancellationToken.None);

        return _last;
    }

    private ArchiveFinding Look(CancellationToken cancellation)
    {
        (string? Text, long Since, bool HasChanged, ArchiveEnd? End) before = _activity;
        _activity = default;
        try
        {
            using var archive = new ClusterArchive(parts, cancellation);
            IReadOnlyList<Lineage> begun = archive.BegunLineages();
            Lineage[] all = [.. begun.Where(static l => l.WasRestorable)];
            Lineage[] own = archive.Own(all);
            if (own.Length == 0)
            {
                return all.MaxBy(static l => l.Current.LastSecond) is { } newest
                    ? new(ArchiveContent.Foreign, newest.Current.Describe())
                    : new(ArchiveContent.Nothing) { IsMissing = archive.Target.FindRoot() == ArchiveRoot.Missing };
            }

            string detail = string.Join("; ", own.Select(static l => l.Current.Describe()));
            if (own is not [var only])
                return new(ArchiveContent.Several, detail);

            string activity = archive.ActivityOf(archive.Own(begun));
            _activity = activity == before.Text ? before : (activity, parts.Clock.GetTimestamp(), before.Text is not null, null);
            return parts.Clock.GetElapsedTime(_activity.Since) >= ClusterArchive.QuietTime(parts.Options)
                ? new(ArchiveContent.Own, detail, _activity.End ??= archive.EndOf(only, only.Current))
                : new(_activity.HasChanged ? ArchiveContent.Written : ArchiveContent.Own, detail);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or OperationCanceledException)
        {
            return new(ArchiveContent.Unreadable, e.Message);
        }
    }
}
