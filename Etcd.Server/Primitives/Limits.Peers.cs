namespace Etcd.Server.Primitives;

/// <content>Limits for messages between members.</content>
internal static partial class Limits
{
    /// <summary>Largest raft message to read, bytes (etcd: readBytesLimit). Beyond: the stream is closed.</summary>
    public const int PeerMessageBytesMax = 512 * 1024 * 1024;

    /// <summary>Largest message in front of a snapshot's content, bytes (etcd: snapshotLimitByte). Beyond: refused.</summary>
    public const int PeerSnapshotMessageBytesMax = 64 * 1024 * 1024;

    /// <summary>
    /// Entries in one message. Members send at most 1 MiB or one entry at a time, far below this; it limits the memory allocated for a
    /// count that a peer states. Beyond: the stream is closed.
    /// </summary>
    public const int PeerMessageEntriesMax = 1_000_000;

    /// <summary>Messages waiting on one stream (etcd: streamBufSize). Beyond: dropped, and the peer is reported unreachable.</summary>
    public const int PeerStreamMessagesMax = 4096;

    /// <summary>Bytes waiting on one stream; a single larger message is allowed. Beyond: as above.</summary>
    public const int PeerStreamBytesMax = 64 * 1024 * 1024;

    /// <summary>
    /// Bytes of entries that a follower has not acknowledged. Beyond: the leader waits. They must fit into a stream's queue with room to spare:
    /// after a dropped append the leader sends all of them again, which would overflow the queue again.
    /// </summary>
    public const int PeerInflightBytesMax = PeerStreamBytesMax / 4;

    /// <summary>Messages waiting to be posted one by one (etcd: pipelineBufSize). Beyond: dropped and reported.</summary>
    public const int PeerPipelineMessagesMax = 64;

    /// <summary>Bytes waiting to be posted one by one; a single larger message is allowed. Beyond: as above.</summary>
    public const int PeerPipelineBytesMax = 16 * 1024 * 1024;

    /// <summary>
    /// Bytes of received messages that raft has not processed; a single larger message is allowed. Beyond: dropped, as if lost by the
    /// network. (etcd: 4096 messages of each peer.)
    /// </summary>
    public const int PeerArrivingBytesMax = 64 * 1024 * 1024;

    /// <summary>
    /// The number of unknown members that get responses, because this member may be behind or they may belong to another cluster.
    /// Beyond: they get no response until this member has caught up.
    /// </summary>
    public const int PeerRemotesMax = 32;

    /// <summary>Timeout for reads and writes between members, milliseconds (--raft-read-timeout, --raft-write-timeout).</summary>
    public const int PeerStreamTimeoutMilliseconds = 5000;

    /// <summary>Minimum time between two attempts to open the same stream, milliseconds (etcd: DialRetryFrequency).</summary>
    public const int PeerRedialMilliseconds = 100;

    /// <summary>While attempts to open a stream fail, the time between them doubles, up to so many times the minimum.</summary>
    public const int PeerRedialIntervalsMax = 10;

    /// <summary>Interval between measurements of a peer's round-trip time, milliseconds (etcd: proberInterval).</summary>
    public const int PeerProbeMilliseconds = 4000;

    /// <summary>How long a snapshot transfer may make no progress, milliseconds. Beyond: it is given up.</summary>
    public const int PeerSnapshotStallMilliseconds = 60_000;

    /// <summary>Largest body of a request about leases, bytes (etcd: maxLeaseHTTPRequestSize). Beyond: "request body too large".</summary>
    public const int PeerLeaseRequestBytesMax = 64 * 1024;

    /// <summary>
    /// Renewals that the streams send concurrently to a leader that takes them one by one, like etcd; each needs a connection. The
    /// streams share the limit evenly, but each may send one.
    /// </summary>
    public const int PeerSingleRenewalsMax = 128;

    /// <summary>Largest response to read from a peer, bytes (etcd: maxLeaseHTTPResponseSize). A lease may have many keys.</summary>
    public const int PeerResponseBytesMax = 100 * 1024 * 1024;
}
