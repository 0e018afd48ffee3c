using System.Net.Sockets;

namespace Etcd.Server.Primitives;

/// <summary>Socket options for lossy networks (tcp(7)). A system that lacks one only recovers more slowly. The SDK compiles this file too.</summary>
internal static class TcpOptions
{
    private const int Info = 11;
    private const int ThinLinearTimeouts = 16;
    private const int UserTimeout = 18;
    private const int NotSentLowWater = 25;

    /// <summary>
    /// With few packets in flight, only a timeout detects a loss, and each further loss doubles it: at 10 % loss, some messages take seconds. This
    /// keeps the timeout constant for six attempts. Bulk transfers back off as usual.
    /// </summary>
    public static void RetransmitWithoutBackoff(Socket socket) => SetOnLinux(socket, ThinLinearTimeouts, 1);

    /// <summary>
    /// Fails the connection if sent data is not acknowledged in time. A paused peer causes that only once its receive buffer is full. The other
    /// end is not told, so a reader needs <see cref="ProbeWhenSilent"/>.
    /// </summary>
    public static void FailWhenStuck(Socket socket, TimeSpan timeout) => SetOnLinux(socket, UserTimeout, (int)Math.Min(timeout.TotalMilliseconds, int.MaxValue));

    /// <summary>Probes a connection after each second of silence, so that a reader learns that the other end has given it up.</summary>
    public static void ProbeWhenSilent(Socket socket, TimeSpan limit)
    {
        const int KeepIdle = 4, KeepInterval = 5, KeepCount = 6, CountMax = 127;
        if (SetOnLinux(socket, KeepIdle, 1) && SetOnLinux(socket, KeepInterval, 1) && SetOnLinux(socket, KeepCount, (int)Math.Clamp(limit.TotalSeconds, 1, CountMax)))
            socket.SetSocketOption(SocketOptionLevel.Socket, SocketOptionName.KeepAlive, true);
    }

    /// <summary>Limits the bytes that wait in the kernel. Those in flight do not count, so a long link stays full.</summary>
    public static void LimitUnsent(Socket socket, int bytes) => SetOnLinux(socket, NotSentLowWater, bytes);

    /// <summary>Makes closing the socket send a reset. A FIN would wait behind the data that is stuck.</summary>
    public static void ResetOnClose(Socket socket)
    {
        try
        {
            socket.LingerState = new LingerOption(enable: true, seconds: 0);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            // The connection has ended already.
        }
    }

    /// <summary>While TCP retransmits or probes without a response, returns the time since the last acknowledgment. Otherwise null.</summary>
    public static TimeSpan? UnacknowledgedFor(Socket socket)
    {
        // Offsets in struct tcp_info.
        const int Retransmits = 2, Probes = 3, MillisecondsSinceAck = 56;
        if (!OperatingSystem.IsLinux() || socket.AddressFamily == AddressFamily.Unix)
            return null;

        Span<byte> info = stackalloc byte[MillisecondsSinceAck + sizeof(uint)];
        try
        {
            socket.GetRawSocketOption((int)SocketOptionLevel.Tcp, Info, info);
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return null;
        }

        return info[Retransmits] + info[Probes] > 0 ? TimeSpan.FromMilliseconds(BitConverter.ToUInt32(info[MillisecondsSinceAck..])) : null;
    }

    private static bool SetOnLinux(Socket socket, int option, int value)
    {
        if (!OperatingSystem.IsLinux() || socket.AddressFamily == AddressFamily.Unix)
            return false;

        try
        {
            socket.SetRawSocketOption((int)SocketOptionLevel.Tcp, option, BitConverter.GetBytes(value));
            return true;
        }
        catch (Exception e) when (e is SocketException or ObjectDisposedException)
        {
            return false;
        }
    }
}
