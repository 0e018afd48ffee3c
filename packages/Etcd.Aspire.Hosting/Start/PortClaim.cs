using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Aspire.Hosting.Start;

/// <summary>
/// The right to a port of this machine, until this is disposed of or the process ends. Members listen some time after their ports are chosen. Without
/// the claim, two applications that start together would choose the same ones, and the second would use the first one's cluster.
/// </summary>
internal static class PortClaim
{
    private const string FolderName = "aspire-etcd-ports";

    /// <summary>Takes a port; null if somebody listens on it or another application has claimed it.</summary>
    public static IDisposable? TryTake(int port)
    {
        FileStream? claim = null;
        try
        {
            string folder = Directory.CreateDirectory(Path.Combine(Path.GetTempPath(), FolderName)).FullName;
            claim = new FileStream(
                Path.Combine(folder, $"{port}.lock"), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, bufferSize: 1, FileOptions.DeleteOnClose);
        }
        catch (IOException)
        {
            return null;
        }
        catch (UnauthorizedAccessException)
        {
            // Another user's folder. Then only listeners count.
        }

        if (!IsListenedTo(port))
            return claim ?? (IDisposable)new MemoryStream();

        claim?.Dispose();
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
