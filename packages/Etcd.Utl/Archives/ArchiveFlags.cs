using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Server.Archive;
using Etcd.Server.Archive.Reading;
using Etcd.Server.Io.Os;

namespace Etcd.Utl.Archives;

/// <summary>The flags that select an archive and a point in it.</summary>
/// <param name="isPointRequired">Whether a point must be given, instead of defaulting to the newest state.</param>
internal sealed class ArchiveFlags(bool isPointRequired = false)
{
    // A duration counts from when the command was typed, however long it waits for the cluster.
    private readonly DateTimeOffset _started = TimeProvider.System.GetUtcNow();

    /// <summary>The point (--to).</summary>
    public Flag<string> To { get; } = Flag.Text(
        "to", "revision (1042), time (2026-05-01T14:00:00Z, 14:00) or duration ago (10m)"
            + (isPointRequired ? "" : "; defaults to the latest state"));

    /// <summary>The timeline to look in (--timeline).</summary>
    public Flag<string> Timeline { get; } =
        Flag.Text("timeline", "timeline to use, from \"archive list\"; required if the archive has several histories");

    /// <summary>The URL of the S3 store (--s3-endpoint).</summary>
    public Flag<string> Endpoint { get; } = Flag.Text("s3-endpoint", "endpoint URL of an S3-compatible store; defaults to Amazon S3");

    /// <summary>Opens the archive that the only argument names.</summary>
    public ArchiveReader Open(Invocation call, CancellationToken cancellation)
    {
        call.RequireArguments(1);
        return Open(call, call.Arguments[0], cancellation);
    }

    /// <summary>Opens the archive of a running cluster.</summary>
    /// <param name="call">The flags.</param>
    /// <param name="name">The archive's location.</param>
    /// <param name="cluster">The cluster.</param>
    /// <param name="tell">Receives messages about long waits.</param>
    /// <param name="cancellation">Cancels calls to the archive's store.</param>
    public ClusterArchive Open(Invocation call, string name, RunningCluster cluster, Action<string> tell, CancellationToken cancellation) =>
        new(Open(call, name, cancellation), PointOf(call), cluster, tell);

    public void AddTo(ConsoleCommand command)
    {
        command.Add(Endpoint);
        command.Add(To);
        command.Add(Timeline);
    }

    /// <summary>The point of --to and --timeline. An empty --to, as from an unset variable, is refused.</summary>
    public ArchivePoint PointOf(Invocation call)
    {
        ArchivePoint point = ParsedTo(call) is not { } to ? ArchivePoint.End
            : to.Revision > 0 ? ArchivePoint.AtRevision(to.Revision)
            : ArchivePoint.At(to.Time ?? _started - to.Ago);
        return point with { Timeline = TimelineOf(call) };
    }

    /// <summary>The value of --to; null if it was not given.</summary>
    public HistoryPoint? ParsedTo(Invocation call) => call.Has(To) ? HistoryPoint.Parse(To.Name, call.Get(To)) : null;

    /// <summary>The name of the timeline; null for any.</summary>
    public string? TimelineOf(Invocation call) => call.Get(Timeline) is { Length: > 0 } name ? name : null;

    private ArchiveReader Open(Invocation call, string name, CancellationToken cancellation)
    {
        var location = new ArchiveLocation(name, call.Get(Endpoint));
        location.Check();
        if (!location.IsS3 && location.S3Endpoint.Length > 0)
            throw new CommandFailedException(ExitCodes.BadArguments, "--s3-endpoint needs an archive at s3://bucket/prefix");

        if (!location.IsS3 && !PathExistence.IsDirectory(location.Name))
            throw new DirectoryNotFoundException($"open {location.Name}: no such file or directory");

        return new ArchiveReader(
            location.Open(OsFileSystem.Instance, "reader", cancellation), OsFileSystem.Instance, TimeProvider.System, static work => Task.Run(work));
    }
}
