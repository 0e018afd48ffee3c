using System.Net;
using System.Net.NetworkInformation;
using System.Net.Sockets;

namespace Aspire.Hosting.Start;

/// <summary>
/// The right to a port of this machine, until this is disposed of or the process ends. Members listen some time after their ports are chosen. Without
/// the claim, two applications that start together would choose the same ones, and the second would use the first one's cluster.
/// Claims hold among one user's applications. Another user's ports count as taken only once their members listen.
/// </summary>
internal static class PortClaim
{
    /// <summary>Takes a port; null if somebody listens on it or another application of this user has claimed it.</summary>
    /// <exception cref="DistributedApplicationException">The temporary directory is not writable.</exception>
    public static IDisposable? TryTake(int port) => TryTake(port, Path.GetTempPath());

    /// <inheritdoc cref="TryTake(int)"/>
    public static IDisposable? TryTake(int port, string temporaryDirectory)
    {
        // On Linux all users share the temporary directory, and none may write to a folder that another has created.
        string folder = Path.Combine(temporaryDirectory, $"aspire-etcd-ports-{Environment.UserName}");
        FileStream claim;
        try
        {
            claim = Lock(folder, $"{port}.lock");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            RequireWritable(folder);
            return null;
        }

        if (!IsListenedTo(port))
            return claim;

        claim.Dispose();
        return null;
    }

    /// <summary>Whether somebody listens on the port.</summary>
    public static bool IsListenedTo(int port) =>
        !CanListen(IPAddress.Loopback, port) || (Socket.OSSupportsIPv6 && !CanListen(IPAddress.IPv6Loopback, port))
        || (!OperatingSystem.IsLinux() && HasWildcardListener(port));

    private static FileStream Lock(string folder, string name)
    {
        Directory.CreateDirectory(folder);
        return new(Path.Combine(folder, name), FileMode.OpenOrCreate, FileAccess.ReadWrite, FileShare.None, bufferSize: 1, FileOptions.DeleteOnClose);
    }

    // A held lock and an unusable folder throw the same exception types. A file that nobody holds tells them apart.
    private static void RequireWritable(string folder)
    {
        try
        {
            Lock(folder, Path.GetRandomFileName()).Dispose();
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new DistributedApplicationException(
                $"Cannot reserve ports for etcd in '{folder}'. Make it writable, or set TMPDIR (TMP on Windows) to another directory. {e.Message}", e);
        }
    }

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
