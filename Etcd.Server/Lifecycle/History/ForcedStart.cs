using System.Collections.Concurrent;
using Etcd.Protocol.Errors;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Membership;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle.History;

/// <summary>
/// Guards --force-new-cluster under --auto-bootstrap, where all members share their flags and one may be left set. It acts at most once, and
/// not while the cluster could have a quorum. A refused member starts without it, so the flag cannot take the cluster down either.
/// </summary>
internal static class ForcedStart
{
    // Long enough for members that start together to see each other, and for the others to elect a leader.
    private const int ElectionTimeoutsToListen = 3;

    // Silence allows the start, so a busy peer gets many chances.
    private const int RoundsMin = 10;

    // A question needs an ID, and this member has not read its own yet.
    private static readonly MemberId Nobody = new(ulong.MaxValue);
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(200);

    /// <summary>Whether a member with data may use the flag now.</summary>
    public static async Task<bool> IsAllowedAsync(FirstStartParts parts, ServerOptions options, IFirstStartPort port, CancellationToken cancellation)
    {
        string? refusal = parts.Starts.HasSpentForce
            ? "the flag was set at the last start too. It acts again only after a start without it"
            : await FindObjectionAsync(parts, options, port, cancellation);
        if (refusal is null)
            return true;

        HistoryLog.ForceRefused(parts.Log, refusal);
        parts.Starts.SpendForce();
        return false;
    }

    /// <summary>Data without a cluster ID marks a member that may be forced. Its log is not open, so it cannot answer empty members.</summary>
    private static FirstStartAnswer Answer(FirstStartQuestion question) =>
        question.Member == Nobody ? new(IsEmpty: false, HasTakenPart: false) : throw EtcdErrors.TimeoutWaitAppliedIndex.ToException();

    private static async Task<string?> FindObjectionAsync(FirstStartParts parts, ServerOptions options, IFirstStartPort port, CancellationToken cancellation)
    {
        // The list may be older than the cluster, but members with data dial this one. The URLs in its own data may be those of a copy's original.
        Member[] listed = [.. ClusterBootstrap.Listed(options).Where(m => m.Name != options.Name)];
        ConcurrentDictionary<MemberId, Member> unlisted = [];
        await port.OpenAsync(
            Answer,
            peer =>
            {
                if (!listed.Any(m => m.PeerUrls.Intersect(peer.Urls).Any()))
                    unlisted.TryAdd(peer.Member, new Member(peer.Member, peer.Urls, IsLearner: false, peer.Urls[0], ClientUrls: []));
            },
            cancellation);
        var listening = TimeSpan.FromMilliseconds(ElectionTimeoutsToListen * options.ElectionMilliseconds);
        long began = parts.Clock.GetTimestamp();
        Dictionary<string, FirstStartAnswer> withData = [];
        HashSet<string> forced = [];
        for (int round = 0; round < RoundsMin || parts.Clock.GetElapsedTime(began) < listening; round++)
        {
            Member[] others = [.. listed, .. unlisted.Values];
            FirstStartReply[] replies = await Task.WhenAll(
                others.Select(m => FirstStartReply.GetAsync(parts, m, new FirstStartQuestion(Nobody, ""), cancellation)));
            foreach (FirstStartReply reply in replies.Where(static r => r.Given is { IsEmpty: false }))
            {
                withData[reply.From.Name] = reply.Given!;
                if (reply.Given!.ClusterId == 0)
                    forced.Add(reply.From.Name);
            }

            // Only a voter with a leader can tell whether a member is retired.
            if (withData.Values.Any(static answer => answer.IsRetired is not null) || (withData.Count > 0 && withData.Count + 1 > (others.Length + 1) / 2))
                return $"a quorum responds: {string.Join(", ", withData.Keys.Order(StringComparer.Ordinal))} can run with data. To replace that data, stop them first";

            await Task.Delay(Pause, parts.Clock, cancellation);
        }

        return forced.Count > 0 ? $"{string.Join(", ", forced.Order(StringComparer.Ordinal))} may be starting with the flag too. Set it for one member only" : null;
    }
}
