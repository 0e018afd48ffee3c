using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using Etcd.Server.Primitives;
using Etcd.Server.Tls;

namespace Etcd.Server.Peers.Http;

/// <summary>Settings of the peer transport. Immutable.</summary>
internal sealed record PeerTransportOptions
{
    /// <summary>Bytes of entries that may wait for one member, on each channel.</summary>
    public long QueueBytes { get; init; } = Limits.PeerStreamBytesMax;

    /// <summary>This member's identity.</summary>
    public required PeerIdentity Identity { get; init; }

    /// <summary>The folder for received snapshots; created if missing.</summary>
    public required string SnapshotFolder { get; init; }

    /// <summary>Timeout for opening a connection. As in etcd, one second plus the election timeout.</summary>
    public TimeSpan DialTimeout { get; init; } = TimeSpan.FromMilliseconds(1000 + Limits.ElectionTimeoutMilliseconds);

    /// <summary>The default timeout between members. Heartbeats are sent three times per timeout.</summary>
    public TimeSpan StreamTimeout { get; init; } = TimeSpan.FromMilliseconds(Limits.PeerStreamTimeoutMilliseconds);

    /// <summary>How long a stream may be silent; at least <see cref="StreamTimeout"/>.</summary>
    public TimeSpan ReadTimeout { get => Longer(field); init; }

    /// <summary>How long a write to a stream may block; at least <see cref="StreamTimeout"/>.</summary>
    public TimeSpan WriteTimeout { get => Longer(field); init; }

    /// <summary>
    /// How long a member that runs this server may leave a stream's data unacknowledged: a few retransmissions on any usable network.
    /// </summary>
    public TimeSpan StuckTimeout { get; init; } = TimeSpan.FromMilliseconds(1.5 * Limits.ElectionTimeoutMilliseconds);

    /// <summary>The local address to connect from; null for any.</summary>
    public IPAddress? LocalAddress { get; init; }

    /// <summary>Minimum time between two attempts to open the same stream.</summary>
    public TimeSpan RedialInterval { get; init; } = TimeSpan.FromMilliseconds(Limits.PeerRedialMilliseconds);

    /// <summary>How often to measure the round-trip time.</summary>
    public TimeSpan ProbeInterval { get; init; } = TimeSpan.FromMilliseconds(Limits.PeerProbeMilliseconds);

    /// <summary>How long a snapshot transfer may make no progress.</summary>
    public TimeSpan SnapshotStall { get; init; } = TimeSpan.FromMilliseconds(Limits.PeerSnapshotStallMilliseconds);

    /// <summary>TLS for connections to other members.</summary>
    public PeerClientTls Tls { get; init; } = new(new SslClientAuthenticationOptions(), null);

    /// <summary>Resolves a name; null for the system's resolver.</summary>
    public Func<string, CancellationToken, Task<IPAddress[]>>? LookUp { get; init; }

    /// <summary>
    /// Called when another member reports that this one was removed permanently, and must stop. Any thread; may be called repeatedly.
    /// </summary>
    public Action OnRemoved { get; init; } = static () => { };

    /// <inheritdoc cref="PeerHttp.OnDialed"/>
    public Action<Socket>? OnDialed { get; init; }

    private TimeSpan Longer(TimeSpan given) => given > StreamTimeout ? given : StreamTimeout;
}
