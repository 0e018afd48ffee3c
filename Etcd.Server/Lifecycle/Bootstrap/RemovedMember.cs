using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Peers.Http;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Lifecycle.Bootstrap;

/// <summary>
/// A member with --auto-bootstrap that was removed from its cluster. If it was only restarted before being scaled away, joining again would
/// undo the removal. If the deployment has grown again, it must join. Its own flags and data are the same in both cases, so the others
/// decide: its ID is <i>retired</i> once one of them has been started with an --initial-cluster of the remaining members.
/// </summary>
/// <param name="Id">The ID that was removed.</param>
/// <param name="ClusterId">Its cluster.</param>
internal sealed record RemovedMember(MemberId Id, ulong ClusterId)
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(500);

    /// <summary>Retires the removed IDs if the flags list only current members. For a member that has just started and caught up.</summary>
    public static void RetireUnlisted(ServerOptions options, ClusterState.Snapshot cluster, FirstStarts starts)
    {
        try
        {
            if (InitialCluster.Of(options).Members.Keys.All(name => cluster.Members.Any(m => m.Name == name)))
                starts.Retire(cluster.Removed);
        }
        catch (FileSystemException)
        {
            // A full disk must not stop the start, and one member's record is enough.
        }
    }

    /// <summary>If the member may join again, sets its data aside and returns true. It must have stopped.</summary>
    public async Task<bool> TryResetAsync(ServerOptions options, IFileSystem files, ILogger logger, CancellationToken cancellation)
    {
        using PeerHttp http = ClusterBootstrap.Connect(options);
        Member[] listed = ClusterBootstrap.Listed(options);
        Member[] others = [.. listed.Where(m => m.Name != options.Name)];
        if (others.Length == 0 || others.Length == listed.Length
            || !await IsRetiredAsync(ClusterBootstrap.Parts(options, files, http, logger), others, cancellation))
        {
            MembershipLog.StaysRemoved(logger, Id.ToString(), options.EffectiveDataDir);
            return false;
        }

        MembershipLog.SetAside(logger, Id.ToString(), ClusterBootstrap.SetAside(options, files, ".removed"));
        return true;
    }

    /// <summary>Stops asking at a refusal. Otherwise a member that is left running would return when the others are restarted.</summary>
    private async Task<bool> IsRetiredAsync(FirstStartParts parts, Member[] others, CancellationToken cancellation)
    {
        var question = new FirstStartQuestion(Id, "");
        while (true)
        {
            FirstStartReply[] replies = await Task.WhenAll(others.Select(m => FirstStartReply.GetAsync(parts, m, question, cancellation)));
            // Other removed members may answer too, for a moment. They know nothing of what has happened since.
            FirstStartAnswer[] answers = [.. replies.Select(static r => r.Given).OfType<FirstStartAnswer>()
                .Where(a => a.ClusterId == ClusterId && a.IsRetired is not null)];
            if (answers.Length > 0)
                return answers.Any(static a => a.IsRetired == true);

            await Task.Delay(Pause, parts.Clock, cancellation);
        }
    }
}
