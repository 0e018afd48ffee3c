using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Peers.Http;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Lifecycle.History;

/// <summary>A member with --auto-bootstrap that lacks entries it has acknowledged. It may be the best copy left until the others show a quorum.</summary>
internal static class RolledBackMember
{
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    /// <summary>Waits for that quorum, and then sets the data aside, so that the member joins as an empty one. It must have stopped.</summary>
    public static async Task ResetAsync(ServerOptions options, IFileSystem files, ILogger log, CancellationToken cancellation)
    {
        using PeerHttp http = ClusterBootstrap.Connect(options);
        FirstStartParts parts = ClusterBootstrap.Parts(options, files, http, log);
        Member[] others = [.. ClusterBootstrap.Listed(options).Where(m => m.Name != options.Name)];
        var request = new ReplacementRequest(MemberId.None, InitialCluster.Advertised(options), HasBegun: false, MemberId.None);
        string?[]? logged = null;
        while (await Task.WhenAll(others.Select(m => ObstacleAsync(parts, m, request, cancellation))) is var obstacles && !obstacles.Contains(null))
        {
            if (logged?.SequenceEqual(obstacles) != true)
                HistoryLog.WaitsForQuorum(log, (logged = obstacles).OfType<string>().DefaultIfEmpty("--initial-cluster lists no other member"));

            await Task.Delay(Pause, parts.Clock, cancellation);
        }

        HistoryLog.SetAside(log, ClusterBootstrap.SetAside(options, files, ".rolled-back"));
    }

    /// <summary>A peer answers this request only after a linearizable read.</summary>
    private static async Task<string?> ObstacleAsync(FirstStartParts parts, Member other, ReplacementRequest request, CancellationToken cancellation)
    {
        using CancellationTokenSource limit = ClusterBootstrap.Limit(AnswerTimeout, cancellation);
        try
        {
            await parts.Calls.ReplaceAsync(other.PeerUrls, request, limit.Token);
            return null;
        }
        catch (ReplacementException e) when (e.IsFinal)
        {
            // They have removed it meanwhile.
            return null;
        }
        catch (Exception e) when (e is ReplacementException or NotSupportedException or PeerCallException or OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            return $"{other.Name}: {e.Message}";
        }
    }
}
