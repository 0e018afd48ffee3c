using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Aspire.Hosting.Start;

/// <summary>
/// Reserves a port on this machine, until the claim is disposed of or the process exits. Members start listening some time after
/// their ports are chosen. Without the claim, two applications that start together would choose the same ports, and the second would
/// use the first one's cluster.
/// </summary>
internal static class PortClaim
{
    // Ports belong to the machine, so claims must hold across users and temporary directories.
    private static readonly NamedWaitHandleOptions s_machineWide = new() { CurrentUserOnly = false, CurrentSessionOnly = false };

    /// <summary>Takes a port; null if somebody listens on it or another application has claimed it.</summary>
    /// <exception cref="DistributedApplicationException">The system cannot create named mutexes.</exception>
    public static IDisposable? TryTake(int port)
    {
        Mutex claim;
        bool isNew;
        try
        {
            // The claim is that the mutex exists. Nobody owns it, since ownership is bound to a thread.
            claim = new Mutex(initiallyOwned: false, $"aspire-etcd-port-{port}", s_machineWide, out isNew);
        }
        catch (UnauthorizedAccessException) when (OperatingSystem.IsWindows())
        {
            // It exists, and is another user's.
            return null;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new DistributedApplicationException($"Cannot reserve port {port} for etcd: {e.Message}", e);
        }

        if (isNew && !IsListenedTo(port))
            return claim;

        claim.Dispose();
        return null;
    }

    /// <summary>Whether somebody listens on the port.</summary>
    public static bool IsListenedTo(int port) =>
        !CanListen(IPAddress.Loopback, port) || (Socket.OSSupportsIPv6 && !CanListen(IPAddress.IPv6Loopback, port))
        || (!OperatingSystem.IsLinux() && HasWildcardListener(port));

    /// <summary>
    /// Windows and macOS allow binding loopback beside a listener on all addresses, such as a container's published port, which then loses its local
    /// clients. Listening on all addresses to find out would make the firewall prompt.
    /// </summary>
    private static bool HasWildcardListener(int port)
    {
        try
        {
            return IPGlobalProperties.GetIPGlobalProperties().GetActiveTcpListeners()
                .Any(listener => listener.Port == port && (listener.Address.Equals(IPAddress.Any) || listener.Address.Equals(IPAddress.IPv6Any)));
        }
        catch (NetworkInformationException)
        {
            return false;
        }
    }

    private static bool CanListen(IPAddress address, int port)
    {
        using var socket = new Socket(address.AddressFamily, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            socket.Bind(new IPEndPoint(address, port));
            socket.Listen();
            return true;
        }
        catch (SocketException e)
        {
            // If the machine lacks this address, nothing can be listening on it.
            return e.SocketErrorCode is SocketError.AddressNotAvailable or SocketError.AddressFamilyNotSupported;
        }
    }
}
