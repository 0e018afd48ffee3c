using System.Collections.Concurrent;
using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;

namespace Etcd.Testing.Faults;

/// <summary>
/// Records which member opened each peer connection. All members share one IP address, and not every request names its sender.
/// Thread-safe.
/// </summary>
internal sealed class PeerConnectionRegistry
{
    private readonly ConcurrentDictionary<(int From, int To), MemberFaults> _dialers = new();

    public void Add(Socket dialed, MemberFaults dialer) => _dialers[(PortOf(dialed.LocalEndPoint), PortOf(dialed.RemoteEndPoint))] = dialer;

    /// <summary>Returns null for the connection of a client, or of a member that is still bootstrapping.</summary>
    public MemberFaults? Take(ConnectionContext accepted) =>
        _dialers.TryRemove((PortOf(accepted.RemoteEndPoint), PortOf(accepted.LocalEndPoint)), out MemberFaults? dialer) ? dialer : null;

    private static int PortOf(EndPoint? endpoint) => (endpoint as IPEndPoint)?.Port ?? 0;
}
