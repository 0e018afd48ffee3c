using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Peers;

/// <summary>
/// Sends messages to the other members. Any thread. Every method returns at once and never throws for a network failure: a message that cannot be
/// queued or sent is dropped, which raft allows, and reported through <see cref="IPeerInbox.ReportUnreachable"/> (or
/// <see cref="IPeerInbox.ReportSnapshot"/>). Messages to one member on one channel arrive in order or not at all.
/// </summary>
internal interface IPeerTransport
{
    /// <summary>Whether a member's snapshot is arriving, which takes long on a slow link.</summary>
    bool IsReceivingSnapshotFrom(MemberId member) => false;

    /// <summary>Sends messages to their <see cref="Message.To"/>; drops those to unknown members.</summary>
    /// <param name="messages">Valid during the call only; the entries' bytes are immutable and may be kept.</param>
    void Send(ReadOnlySpan<Message> messages);

    /// <summary>Sends a snapshot and then reports whether it arrived.</summary>
    /// <param name="message">The message, with the metadata of what <paramref name="content"/> holds.</param>
    /// <param name="content">The state; the transport always disposes it.</param>
    void SendSnapshot(in Message message, ISnapshotContent content);

    /// <summary>Sets the other members: connects to new ones and disconnects from removed ones.</summary>
    /// <param name="peers">All members but this one.</param>
    /// <param name="removed">Ids of former members: their requests are answered with "gone".</param>
    void SetPeers(IReadOnlyList<PeerAddress> peers, IReadOnlyCollection<MemberId> removed);

    /// <summary>How long a member has been connected without interruption; null if it is not connected.</summary>
    TimeSpan? ActiveFor(MemberId member);
}

/// <summary>The address of another member.</summary>
/// <param name="Member">Its id.</param>
/// <param name="Urls">Its peer URLs, as in the membership.</param>
internal sealed record PeerAddress(MemberId Member, IReadOnlyList<string> Urls);

/// <summary>Receives what the other members send; the node implements it. Any thread; never blocks.</summary>
internal interface IPeerInbox
{
    /// <summary>False while the data directory is not in place. A snapshot would then go to a directory that may be discarded.</summary>
    bool TakesSnapshots => true;

    /// <summary>
    /// Delivers a message whose cluster and version were checked. The node owns the entries' bytes from now on. Dropped if the queue is full.
    /// </summary>
    void Deliver(in Message message);

    /// <summary>Delivers a snapshot that has arrived completely and is durable.</summary>
    /// <param name="message">The message.</param>
    /// <param name="file">The file that holds it; the node owns it from now on.</param>
    void DeliverSnapshot(in Message message, string file);

    /// <summary>Reports that messages to a member were lost.</summary>
    void ReportUnreachable(MemberId member);

    /// <summary>Reports that a connection to a member has ended or was replaced, so that sent messages may never arrive.</summary>
    void ReportInterrupted(MemberId member);

    /// <summary>Reports that a member's streams have ended and all its URLs refuse connections: its process is probably gone.</summary>
    void ReportRefused(MemberId member);

    /// <summary>Reports that a snapshot was sent, or could not be.</summary>
    /// <param name="member">The recipient.</param>
    /// <param name="arrived">Whether the member accepted it.</param>
    void ReportSnapshot(MemberId member, bool arrived);
}
