using System.Net;
using System.Net.Sockets;

namespace Etcd.Bench.Profile.Bare.Cluster;

/// <summary>
/// Carries messages between the leader and one follower. As in etcd's protocol, each direction has a connection of its own, but here it is plain TCP. A
/// message takes one system call, and wakes the one thread that reads them.
/// </summary>
internal sealed class BareLink(Socket sending, Socket receiving)
{
    public static BareLink Connect(int leaderPort) => new(sending: Dial(leaderPort), receiving: Dial(leaderPort));

    /// <summary>The other end of <see cref="Connect"/>, which only one follower at a time may call.</summary>
    public static BareLink Accept(TcpListener listener) => new(receiving: listener.AcceptSocket(), sending: listener.AcceptSocket());

    /// <summary>One thread at a time. A message to a member that is gone is dropped.</summary>
    public void Send(BareMessage kind, int index = 0, ReadOnlySpan<byte> put = default) =>
        sending.Send([(byte)kind, .. BitConverter.GetBytes(index), .. BitConverter.GetBytes(put.Length), .. put], SocketFlags.None, out _);

    /// <summary>Starts the thread that passes on the kind, index and put of each message, until the other member is gone.</summary>
    public void Start(Action<BareMessage, int, byte[]> receive)
    {
        sending.NoDelay = true;
        new Thread(() => Read(receive)) { Name = "bare-peer", IsBackground = true }.Start();
    }

    private static Socket Dial(int port)
    {
        var socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        socket.Connect(IPAddress.Loopback, port);
        return socket;
    }

    private void Read(Action<BareMessage, int, byte[]> receive)
    {
        using var reader = new BinaryReader(new BufferedStream(new NetworkStream(receiving)));
        try
        {
            while (true)
                receive((BareMessage)reader.ReadByte(), reader.ReadInt32(), reader.ReadBytes(reader.ReadInt32()));
        }
        catch (IOException)
        {
            // The members are killed one after the other.
        }
    }
}
