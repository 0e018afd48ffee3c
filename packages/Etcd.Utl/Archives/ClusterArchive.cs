using System.Diagnostics;
using Etcd.Server.Archive;
using Etcd.Server.Archive.Reading;

namespace Etcd.Utl.Archives;

/// <summary>The archive of a running cluster, which may still be writing to it. Used by etcdctl.</summary>
/// <param name="reader">The archive.</param>
/// <param name="point">The requested state.</param>
/// <param name="cluster">The running cluster.</param>
/// <param name="tell">Receives messages about long waits.</param>
internal sealed class ClusterArchive(ArchiveReader reader, ArchivePoint point, RunningCluster cluster, Action<string> tell)
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(200);
    private static readonly TimeSpan Silence = TimeSpan.FromSeconds(3);

    // The leader marks the time at least every 10 s.
    private static readonly TimeSpan ShortStallTimeout = TimeSpan.FromSeconds(15);

    /// <summary>Builds the requested state, from the running cluster's own lineage if the archive has it.</summary>
    /// <param name="path">The path for its snapshot. That directory needs free space for twice the state.</param>
    /// <param name="cancellation">Cancels the work.</param>
    /// <exception cref="IOException">The archive does not have the state, or the disk is full.</exception>
    /// <exception cref="InvalidDataException">The archive is corrupt.</exception>
    public async Task<ArchivedSnapshot> RestoreAsync(string path, CancellationToken cancellation)
    {
        Lineage? own = await WaitAsync(point.ToString(), HasCaughtUp, ShortStallTimeout, cancellation);
        if (own is not null && !HasCaughtUp(own))
        {
            throw new IOException(
                $"the archive has not reached {point}: the leader cannot write it, or has a slow clock. "
                + $"The newest state in it is --to {EndOf(own).Revision}");
        }

        TimelineName? lineage = TimelineName.TryParse(cluster.Lineage ?? "", out TimelineName named) ? named : own?.Id;
        return await Task.Run(() => new ArchivedSnapshot(reader.Restore(point with { Lineage = lineage }, path, cancellation)), cancellation);
    }

    /// <summary>How far the running cluster has written the archive; null if it has never written to it.</summary>
    public async Task<ArchiveEnd?> FindEndAsync(CancellationToken cancellation) =>
        await Task.Run(FindOwn, cancellation) is { } own ? EndOf(own) : null;

    /// <summary>Waits until the archive contains a revision of the running cluster.</summary>
    /// <param name="revision">The revision.</param>
    /// <param name="after">An earlier end that the archive must also have grown beyond; null to not require that.</param>
    /// <param name="patience">How long to wait while the archive does not grow.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>False if the cluster does not write to the archive, or no longer does.</returns>
    public async Task<bool> HasAsync(long revision, ArchiveEnd? after, TimeSpan patience, CancellationToken cancellation)
    {
        return await WaitAsync($"revision {revision}", Has, patience, cancellation) is { } own && Has(own);

        bool Has(Lineage lineage) => EndOf(lineage) is var end && end.Revision >= revision && end != after;
    }

    /// <summary>Reads all objects that the running cluster's newest state needs.</summary>
    /// <returns>What is corrupt or missing; null if nothing is.</returns>
    public Task<string?> FindCorruptionAsync(CancellationToken cancellation) => Task.Run(
        () => FindOwn() is { } own ? reader.FindCorruptionAtEnd(own.Current, cancellation) : "it has nothing of the running cluster", cancellation);

    private static ArchiveEnd EndOf(Lineage lineage)
    {
        Timeline last = lineage.Current;
        return new ArchiveEnd(last.Name.ToString(), last.LastIndex.Value, last.LastRevision);
    }

    private bool HasCaughtUp(Lineage own)
    {
        Timeline last = own.Current;
        return point.Timeline is not null || (point.Revision != 0
            ? last.LastRevision >= Math.Min(point.Revision, cluster.Revision)
            : last.LastSecondUpTo(reader.LatestPlausibleSecond) >= point.Second);
    }

    private Lineage? FindOwn() => reader.Tails.Lineages()
        .Where(l => l.WasRestorable && l.Id.ClusterId == cluster.Id && (cluster.Lineage is null || l.Id.ToString() == cluster.Lineage))
        .ToArray() is [var only] ? only : null;

    /// <summary>Returns the running cluster's lineage once it satisfies a condition or stops growing; null if there is none.</summary>
    private async Task<Lineage?> WaitAsync(string wanted, Predicate<Lineage> isDone, TimeSpan patience, CancellationToken cancellation)
    {
        long began = Stopwatch.GetTimestamp();
        long moved = began;
        bool isTold = false;
        long? last = null;
        while (true)
        {
            Lineage? own = await Task.Run(FindOwn, cancellation);
            if (own is null || isDone(own))
                return own;

            // Growth beyond the revision at the start is no progress: a busy cluster with a slow clock would be waited for forever.
            long reached = Math.Min(own.Newest.LastRevision, cluster.Revision);
            if (reached != last)
                (last, moved) = (reached, Stopwatch.GetTimestamp());
            else if (Stopwatch.GetElapsedTime(moved) > patience)
                return own;

            if (!isTold && Stopwatch.GetElapsedTime(began) > Silence)
            {
                isTold = true;
                tell($"waiting until the archive has {wanted}; it is at revision {EndOf(own).Revision} ...");
            }

            await Task.Delay(Poll, cancellation);
        }
    }
}

/// <summary>The cluster that etcdctl talks to.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Revision">Its revision when the command began.</param>
/// <param name="Lineage">The name of its lineage; empty if it has no archive, and null if it runs etcd.</param>
internal sealed record RunningCluster(ulong Id, long Revision, string? Lineage);

/// <summary>How far a cluster has written its archive.</summary>
/// <param name="Timeline">The newest timeline.</param>
/// <param name="Entry">The last entry of its log.</param>
/// <param name="Revision">The last revision.</param>
internal sealed record ArchiveEnd(string Timeline, ulong Entry, long Revision);
