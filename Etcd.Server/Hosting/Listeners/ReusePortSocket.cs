using System.Net;
using System.Net.Sockets;

namespace Etcd.Server.Hosting.Listeners;

/// <summary>Implements --socket-reuse-port: other processes may listen on the same port, and the system distributes connections among them.</summary>
internal static class ReusePortSocket
{
    public static bool AreSupported => OperatingSystem.IsLinux() || OperatingSystem.IsMacOS();

    /// <summary>Creates and binds a socket.</summary>
    public static Socket Bind(EndPoint address)
    {
        var socket = new Socket(address.AddressFamily, SocketType.Stream, address is IPEndPoint ? ProtocolType.Tcp : ProtocolType.Unspecified);
        try
        {
            if (address is IPEndPoint ip)
            {
                if (ip.Address.Equals(IPAddress.IPv6Any))
                    socket.DualMode = true;

                // SOL_SOCKET and SO_REUSEPORT, which .NET does not define.
                (int level, int option) = OperatingSystem.IsLinux() ? (1, 15) : (0xFFFF, 0x0200);
                socket.SetRawSocketOption(level, option, BitConverter.GetBytes(1));
            }

            socket.Bind(address);
            return socket;
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }
}
