using Etcd.Server.Membership;
using Etcd.Server.Peers;

namespace Etcd.Server.Lifecycle.Bootstrap;

/// <summary>The outcome of a <see cref="FirstStartRequest"/> to one member.</summary>
/// <param name="From">The member that was asked.</param>
/// <param name="Response">The member's response; null if it did not respond.</param>
/// <param name="Error">Why the reply is inconclusive, for the log.</param>
internal sealed record FirstStartReply(Member From, FirstStartResponse? Response, string Error)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(1);

    /// <summary>Asks a member. Throws only if cancelled.</summary>
    public static async Task<FirstStartReply> GetAsync(
        LifecycleDependencies dependencies, Member other, FirstStartRequest question, CancellationToken cancellation)
    {
        try
        {
            FirstStartResponse given = await dependencies.WithTimeoutAsync(Timeout, limit => dependencies.Calls.AskFirstStartAsync(other.PeerUrls, question, limit), cancellation);
            return new FirstStartReply(other, given, given.IsEmpty ? "it has no data either" : "");
        }
        catch (Exception e) when (e is PeerCallException or OperationCanceledException)
        {
            cancellation.ThrowIfCancellationRequested();
            return new FirstStartReply(other, null, e.Message);
        }
    }
}
