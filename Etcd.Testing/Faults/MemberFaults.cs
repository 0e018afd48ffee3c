using System.Net.Sockets;
using Etcd.Server.Hosting;
using Microsoft.AspNetCore.Connections;

namespace Etcd.Testing.Faults;

/// <summary>
/// The faults injected into one member, from its start to its next stop. The accepting end of a connection enforces the faults
/// of both ends.
/// </summary>
/// <param name="dials">Shared by the cluster's members; null for a standalone server.</param>
internal sealed class MemberFaults(PeerConnectionRegistry? dials) : IFaultInjector
{
    /// <summary>Closed by a pause.</summary>
    public Gate AllTraffic { get; } = new();

    /// <summary>Closed by a partition.</summary>
    public Gate PeerTraffic { get; } = new();

    public bool IsPaused => AllTraffic.IsClosed;

    public bool ReachesPeers => !AllTraffic.IsClosed && !PeerTraffic.IsClosed;

    public void OnDialed(Socket socket) => dials?.Add(socket, this);

    public Task ServeAsync(ConnectionDelegate next, ConnectionContext connection)
    {
        Gate[] gates = dials?.Take(connection) is { } peer ? [AllTraffic, PeerTraffic, peer.AllTraffic, peer.PeerTraffic] : [AllTraffic];
        return new GatedConnection(connection, gates).ServeAsync(next);
    }
}
