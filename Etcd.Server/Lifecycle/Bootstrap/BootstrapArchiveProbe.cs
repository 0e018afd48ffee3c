using Etcd.Server.Archive;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle.Bootstrap;

/// <summary>
/// Finds out whether the archive allows empty members to found a cluster. It reads in the background, because an object store may
/// take long to fail, and the member must keep responding to its peers.
/// </summary>
internal sealed class BootstrapArchiveProbe(LifecycleDependencies dependencies)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(2);

    private volatile string? _objection = dependencies.Options is { Archive.Name.Length: > 0, StartEmpty: false } ? "reading the archive" : null;
    private Task<string?>? _looking;
    private long? _lookedAt;

    /// <summary>Why no cluster may be founded, and what to do. Once it is null, it stays so. Any thread.</summary>
    public string? Objection => _objection;

    /// <summary>Returns the latest <see cref="Objection"/>, and starts another inspection if one is due.</summary>
    public string? Poll(CancellationToken cancellation)
    {
        if (_looking is { IsCompleted: true })
            (_objection, _looking, _lookedAt) = (_looking.GetAwaiter().GetResult(), null, dependencies.Clock.GetTimestamp());
        else if (_objection is not null && (_lookedAt is not { } at || dependencies.Clock.GetElapsedTime(at) >= Interval))
            _looking ??= LongRunningWork.RunAsync(() => Inspect(cancellation), CancellationToken.None);

        return _objection;
    }

    private string? Inspect(CancellationToken cancellation)
    {
        try
        {
            using var archive = new ClusterArchive(dependencies, cancellation);
            IReadOnlyList<Lineage> all = archive.AllLineages();
            return all.Any(static l => l.WasRestorable) ? OperatorAdvice.ForArchiveWithData(dependencies.Options) : null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or OperationCanceledException)
        {
            return OperatorAdvice.ForUnreadableArchive(dependencies.Options, e.Message);
        }
    }
}
