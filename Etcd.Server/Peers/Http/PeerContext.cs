using Etcd.Server.Raft;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Peers.Http;

/// <summary>The dependencies that all components of the peer transport share.</summary>
/// <param name="Options">The settings.</param>
/// <param name="Inbox">Receives the messages.</param>
/// <param name="Directory">Knows the cluster's members.</param>
/// <param name="Http">The connections.</param>
/// <param name="Clock">The clock.</param>
/// <param name="Metrics">The metrics.</param>
/// <param name="Log">The logger.</param>
internal sealed record PeerContext(
    PeerTransportOptions Options,
    IPeerInbox Inbox,
    IPeerDirectory Directory,
    PeerHttp Http,
    TimeProvider Clock,
    PeerMetrics Metrics,
    ILogger Log)
{
    /// <summary>This member's identity.</summary>
    public PeerIdentity Identity => Options.Identity;

    /// <summary>Delivers a message if it is for this member. Otherwise returns the reason for rejecting it.</summary>
    public PeerRefusal? Receive(in Message message)
    {
        if (Admits(message, out PeerRefusal? refusal))
            Inbox.Deliver(message);

        return refusal;
    }

    /// <summary>Whether a message may be delivered. If not, logs why.</summary>
    /// <param name="message">The message.</param>
    /// <param name="refusal">What its sender is told, if anything.</param>
    public bool Admits(in Message message, out PeerRefusal? refusal)
    {
        refusal = PeerAdmission.CheckMessage(Identity, message, Directory);
        if (refusal is { Text: var why })
        {
            PeerLogMessages.MessageRefused(Log, Identity.Self.ToString(), message.From.ToString(), message.Type.ToString(), why);
            return false;
        }

        if (!PeerAdmission.IsForTheNetwork(message.Type))
        {
            PeerLogMessages.MessageRefused(
                Log, Identity.Self.ToString(), message.From.ToString(), message.Type.ToString(), "received a local message from the network");
            Metrics[message.From].ReceivedFailures.Add();
            return false;
        }

        return true;
    }

    /// <summary>Whether the time limit has passed since a timestamp; false if the timestamp is zero.</summary>
    public bool IsOver(long since, TimeSpan limit) => since != 0 && Clock.GetElapsedTime(since) > limit;
}
