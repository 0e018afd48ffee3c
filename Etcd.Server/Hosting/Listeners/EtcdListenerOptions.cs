using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;

namespace Etcd.Server.Hosting.Listeners;

/// <summary>The purpose of a shared-port listener, and its limits.</summary>
internal sealed class EtcdListenerOptions
{
    /// <summary>Whether the listener is for peers instead of clients; selects the log text.</summary>
    public bool IsForPeers { get; set; }

    /// <summary>
    /// How long a client may take to send the bytes that identify its protocol. After that the connection is closed, so that silent clients do not
    /// hold sockets forever.
    /// </summary>
    public TimeSpan FirstBytesTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// Maximum number of connections whose protocol is still unknown. Beyond it, the oldest is closed for each new one, so that a flood
    /// of silent connections cannot block real clients.
    /// </summary>
    public int SilentConnectionsMax { get; set; } = 1024;

    /// <summary>
    /// How long running calls may continue after the server begins to stop. Then their connections are aborted; otherwise a watch would keep the
    /// server alive for as long as its client likes.
    /// </summary>
    public TimeSpan ShutdownGrace { get; set; } = TimeSpan.FromMilliseconds(500);

    /// <summary>Reserves the memory of a connection; null to count no connections. See <see cref="ConnectionLimit"/>.</summary>
    public Func<ConnectionContext, IDisposable?>? Admit { get; set; }

    /// <summary>Maximum number of counted connections on all ports of a server.</summary>
    public int ConnectionsMax { get; set; } = int.MaxValue;

    /// <summary>
    /// How many connections beyond the maximum are passed to <see cref="Admit"/>, which accepts callers below their fair share.
    /// </summary>
    public int ConnectionsHeadroom { get; set; }

    /// <summary>Called for each connection that is refused because of <see cref="ConnectionsMax"/>.</summary>
    public Action? OnConnectionsMax { get; set; }

    /// <summary>
    /// Number of file descriptors to keep free: connections are refused if no more than this are left. This keeps the member running and
    /// reachable for its peers, whatever uses up the descriptors.
    /// </summary>
    public int ReservedFileDescriptors { get; set; } = 32;

    /// <summary>Changes how the connections of a socket are created, before it listens; null for no change.</summary>
    public Action<SocketConnectionContextFactory>? PrepareConnections { get; set; }
}
