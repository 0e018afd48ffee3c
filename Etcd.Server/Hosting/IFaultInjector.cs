using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;

namespace Etcd.Server.Hosting;

/// <summary>Lets Etcd.Testing pause or partition a member that has no process of its own. Called from any thread.</summary>
internal interface IFaultInjector
{
    /// <summary>Whether the member's ticks are skipped.</summary>
    bool IsPaused { get; }

    /// <summary>Reports a new connection to a peer, before anything is sent on it.</summary>
    void OnDialed(Socket socket);

    /// <summary>The outermost middleware of every accepted connection. Runs once the first bytes have arrived.</summary>
    Task ServeAsync(ConnectionDelegate next, ConnectionContext connection);
}
