using System.Diagnostics;
using Etcd.Client;
using Etcd.CommandLine;
using Etcd.Protocol.Historypb;
using Grpc.Core;

namespace Etcd.Ctl.Cluster.Restores;

/// <summary>Asks the running cluster which timelines of its archive are its own.</summary>
internal static class ClusterLineage
{
    private static readonly TimeSpan Poll = TimeSpan.FromMilliseconds(200);

    // A follower looks at the archive at least every 15 s.
    private static readonly TimeSpan WaitMax = TimeSpan.FromSeconds(20);

    /// <summary>Gets the lineage, waiting for a member that has only just started.</summary>
    /// <param name="history">The cluster.</param>
    /// <param name="isRequired">Whether to fail if a member with an archive does not know its lineage.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    /// <returns>See <see cref="Utl.Archives.RunningCluster.Lineage"/>.</returns>
    public static async Task<string?> AskAsync(History.HistoryClient history, bool isRequired, CancellationToken cancellation)
    {
        try
        {
            for (long began = Stopwatch.GetTimestamp(); Stopwatch.GetElapsedTime(began) < WaitMax; await Task.Delay(Poll, cancellation))
            {
                ArchiveLineageResponse response = await history.ArchiveLineageAsync(new ArchiveLineageRequest(), cancellationToken: cancellation);
                if (!response.HasArchive || response.Lineage.Length > 0)
                    return response.Lineage;
            }
        }
        catch (EtcdException e) when (e.Code == StatusCode.Unimplemented)
        {
            return null;
        }

        return isRequired
            ? throw new CommandFailedException(
                ExitCodes.Error, "the member has not found its cluster in its archive yet; check the leader's log, or choose a --timeline")
            : "";
    }
}
