namespace Etcd.Server.Peers;

/// <summary>Connections to the other members: messages, requests, and which members are reachable.</summary>
internal interface IPeerConnections : IPeerTransport, IAsyncDisposable
{
    /// <summary>Requests to other members; usable before <see cref="Start"/>.</summary>
    IPeerCalls Calls { get; }

    /// <summary>Metrics of the traffic.</summary>
    PeerMetrics Metrics { get; }

    /// <summary>How many members are connected now.</summary>
    int ActivePeers { get; }

    /// <summary>
    /// Accepts messages from now on and delivers them to the inbox. Call it once, before any other method of <see cref="IPeerTransport"/>.
    /// </summary>
    void Start(IPeerInbox inbox);
}
