using Etcd.Server.Archive;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle.Bootstrap;

/// <summary>The kind of data that a member without data finds in the archive.</summary>
internal enum ArchiveContentKind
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
internal sealed record ArchiveProbeResult(ArchiveContentKind Content, string Detail = "", ArchiveEnd? Restorable = null)
{
    /// <summary>Whether the archive's directory does not exist.</summary>
    public bool IsMissing { get; init; }

    public bool AllowsFounding => Content is ArchiveContentKind.Nothing or ArchiveContentKind.Foreign;
}

/// <summary>
/// Inspects the archive for a member without data. It runs in the background, because an object store may take long to fail,
/// and the member must keep responding to its peers.
/// </summary>
internal sealed class BootstrapArchiveProbe(LifecycleDependencies dependencies)
{
    private volatile ArchiveProbeResult _last = new(dependencies.Options.Archive.Name.Length > 0 ? ArchiveContentKind.Unread : ArchiveContentKind.Nothing);
    private Task<ArchiveProbeResult>? _looking;
    private long? _lookedAt;
    private (string? Text, long Since, bool HasChanged, ArchiveEnd? End) _activity;

    /// <summary>The latest finding. A finding that allows founding a cluster is final. Any thread.</summary>
    public ArchiveProbeResult Last => _last;

    /// <summary>Returns the latest finding, and starts another inspection if one is due.</summary>
    public ArchiveProbeResult Poll(CancellationToken cancellation)
    {
        if (_looking is { IsCompleted: true })
        {
            ArchiveProbeResult fresh = _looking.GetAwaiter().GetResult();
            (_last, _looking, _lookedAt) = (fresh with { Restorable = null }, null, dependencies.Clock.GetTimestamp());
            return fresh;
        }

        if (!_last.AllowsFounding && (_lookedAt is not { } at || dependencies.Clock.GetElapsedTime(at) >= ClusterArchive.QuietTime(dependencies.Options) / 4))
            _looking ??= LongRunningWork.RunAsync(() => Inspect(cancellation), CancellationToken.None);

        return _last;
    }

    private ArchiveProbeResult Inspect(CancellationToken cancellation)
    {
        (string? Text, long Since, bool HasChanged, ArchiveEnd? End) before = _activity;
        _activity = default;
        try
        {
            using var archive = new ClusterArchive(dependencies, cancellation);
            IReadOnlyList<Lineage> begun = archive.AllLineages();
            Lineage[] all = [.. begun.Where(static l => l.WasRestorable)];
            Lineage[] own = archive.Own(all);
            if (own.Length == 0)
            {
                return all.MaxBy(static l => l.Current.LastSecond) is { } newest
                    ? new(ArchiveContentKind.Foreign, newest.Current.Describe())
                    : new(ArchiveContentKind.Nothing) { IsMissing = archive.Target.FindRoot() == ArchiveRoot.Missing };
            }

            string detail = string.Join("; ", own.Select(static l => l.Current.Describe()));
            if (own is not [var only])
                return new(ArchiveContentKind.Several, detail);

            string activity = archive.ActivityOf(archive.Own(begun));
            _activity = activity == before.Text ? before : (activity, dependencies.Clock.GetTimestamp(), before.Text is not null, null);
            return dependencies.Clock.GetElapsedTime(_activity.Since) >= ClusterArchive.QuietTime(dependencies.Options)
                ? new(ArchiveContentKind.Own, detail, _activity.End ??= archive.EndOf(only, only.Current))
                : new(_activity.HasChanged ? ArchiveContentKind.Written : ArchiveContentKind.Own, detail);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or OperationCanceledException)
        {
            return new(ArchiveContentKind.Unreadable, e.Message);
        }
    }
}
