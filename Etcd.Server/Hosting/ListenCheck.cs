using System.Net;
using System.Net.Sockets;
using Etcd.Server.Hosting.Listeners;
using Etcd.Server.Primitives;

namespace Etcd.Server.Hosting;

/// <summary>
/// Checks that the listen addresses are free before the data directory is touched, so that an accidental second start changes
/// nothing. This is only an early check: the listeners bind later, and may still fail.
/// </summary>
internal static class ListenCheck
{
    /// <summary>Binds and releases each TCP address.</summary>
    /// <exception cref="IOException">An address is in use, or does not belong to this machine; the message names it as etcd does.</exception>
    public static void EnsureFree(IEnumerable<EtcdUrl> urls)
    {
        // Several URLs may share one port (http and https); check each address once.
        foreach (EtcdUrl url in urls.Where(u => !u.IsUnix && u.Port != 0).DistinctBy(u => (u.Host, u.Port)))
        {
            EndPoint address = EtcdEndpoint.From(url).ToSocketAddress();
            using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
            try
            {
                // Bind as the listener will: a port whose last connections are still closing counts as free, and the unspecified address covers both
                // families.
                socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.ReuseAddress, !OperatingSystem.IsWindows());
                if (address is IPEndPoint ip && ip.Address.Equals(IPAddress.IPv6Any))
                    socket.DualMode = true;

                socket.Bind(address);
                socket.Listen(1);
            }
            catch (SocketException e)
            {
                string host = url.Host.Contains(':', StringComparison.Ordinal) ? $"[{url.Host}]" : url.Host;
                string reason = e.SocketErrorCode == SocketError.AddressAlreadyInUse ? "address already in use" : e.Message;
                throw new IOException($"listen tcp {host}:{url.Port}: bind: {reason}", e);
            }
        }
    }
}
