using System.Buffers;
using System.Diagnostics;
using System.Net;
using System.Net.Sockets;

namespace Etcd.Bench.Compare;

/// <summary>
/// A TCP proxy on loopback that passes on all data after a delay, as a long line does: a later piece does not wait for an earlier one to arrive, so the
/// line's throughput is not limited. One thread serves all connections.
/// </summary>
internal sealed class DelayProxy : IDisposable
{
    private const int PieceBytes = 64 * 1024;
    private const int ListenerId = 0;

    // How quickly the thread notices the end, and a full receiver that has room again.
    private static readonly TimeSpan WaitMax = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(1);

    private readonly Epoll _epoll = new();
    private readonly Socket _listener = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
    private readonly Dictionary<int, Direction> _directions = [];
    private readonly PriorityQueue<Direction, long> _due = new();
    private readonly IPEndPoint _target;
    private readonly long _delay;
    private readonly Thread _thread;
    private int _lastId;
    private volatile bool _ending;

    /// <summary>Starts a proxy in front of a port.</summary>
    /// <param name="port">The port, on which nobody needs to listen yet.</param>
    /// <param name="delay">The delay of each direction.</param>
    public DelayProxy(int port, TimeSpan delay)
    {
        _target = new IPEndPoint(IPAddress.Loopback, port);
        _delay = (long)(delay.TotalSeconds * Stopwatch.Frequency);
        _listener.Bind(new IPEndPoint(IPAddress.Loopback, 0));
        _listener.Listen();
        _listener.Blocking = false;
        _epoll.Register((int)_listener.Handle, ListenerId);
        _thread = new Thread(Run) { IsBackground = true, Name = $"delay of {port}" };
        _thread.Start();
    }

    /// <summary>The port that it listens on.</summary>
    public int Port => ((IPEndPoint)_listener.LocalEndPoint!).Port;

    public void Dispose()
    {
        _ending = true;
        _thread.Join();
        foreach (Direction direction in _directions.Values)
            direction.From.Dispose();
        _listener.Dispose();
        _epoll.Dispose();
    }

    private void Run()
    {
        while (!_ending)
        {
            int ready = _epoll.Wait(WaitTime());
            for (int i = 0; i < ready; i++)
            {
                int id = _epoll.ReadyId(i);
                if (id == ListenerId)
                    Accept();
                else if (_directions.TryGetValue(id, out Direction? direction))
                    Read(direction);
            }
            Deliver();
        }
    }

    private TimeSpan WaitTime()
    {
        if (!_due.TryPeek(out _, out long time))
            return WaitMax;
        TimeSpan left = Stopwatch.GetElapsedTime(0, Math.Max(0, time - Stopwatch.GetTimestamp()));
        return left < WaitMax ? left : WaitMax;
    }

    private void Accept()
    {
        Socket client = _listener.Accept();
        var server = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        try
        {
            server.Connect(_target);
        }
        catch (SocketException)
        {
            // The member is down: its peer sees a connection that ends at once.
            server.Dispose();
            client.Dispose();
            return;
        }
        Add(client, server);
        Add(server, client);
    }

    private void Add(Socket from, Socket to)
    {
        from.NoDelay = true;
        from.Blocking = false;
        _directions.Add(++_lastId, new Direction(_lastId, from, to));
        _epoll.Register((int)from.Handle, _lastId);
    }

    private void Read(Direction direction)
    {
        byte[] bytes = ArrayPool<byte>.Shared.Rent(PieceBytes);
        int count = direction.From.Receive(bytes, SocketFlags.None, out SocketError error);
        if (error == SocketError.WouldBlock)
        {
            ArrayPool<byte>.Shared.Return(bytes);
            return;
        }
        // The end travels as long as the data before it.
        if (count == 0 || error != SocketError.Success)
            _epoll.Unregister((int)direction.From.Handle);
        long due = Stopwatch.GetTimestamp() + _delay;
        direction.Pieces.Enqueue(new Piece(due, bytes, error == SocketError.Success ? count : 0));
        if (direction.Pieces.Count == 1)
            _due.Enqueue(direction, due);
    }

    private void Deliver()
    {
        while (_due.TryPeek(out Direction? direction, out long time) && time <= Stopwatch.GetTimestamp())
        {
            _due.Dequeue();
            Piece piece = direction.Pieces.Peek();
            if (!Send(direction, piece))
            {
                _due.Enqueue(direction, Stopwatch.GetTimestamp() + (long)(RetryDelay.TotalSeconds * Stopwatch.Frequency));
                continue;
            }
            direction.Sent = 0;
            ArrayPool<byte>.Shared.Return(direction.Pieces.Dequeue().Bytes);
            if (direction.Pieces.TryPeek(out Piece next))
                _due.Enqueue(direction, next.Due);
        }
    }

    // Returns false if the receiver has no room for the rest.
    private bool Send(Direction direction, Piece piece)
    {
        if (piece.Count == 0)
        {
            End(direction);
            return true;
        }
        while (direction.Sent < piece.Count)
        {
            int count = direction.To.Send(piece.Bytes.AsSpan(direction.Sent, piece.Count - direction.Sent), SocketFlags.None, out SocketError error);
            if (error == SocketError.WouldBlock)
                return false;
            // Nobody receives any more, which the other direction will tell.
            if (error != SocketError.Success)
                return true;
            direction.Sent += count;
        }
        return true;
    }

    // Closes both sockets once both directions have ended.
    private void End(Direction direction)
    {
        direction.Ended = true;
        Direction back = _directions.Values.First(other => other.From == direction.To);
        if (!back.Ended)
        {
            try
            {
                direction.To.Shutdown(SocketShutdown.Send);
            }
            catch (SocketException)
            {
                // It was reset; its own direction ends too.
            }
            return;
        }
        _directions.Remove(direction.Id);
        _directions.Remove(back.Id);
        direction.From.Dispose();
        direction.To.Dispose();
    }

    /// <summary>Data on its way; none stands for the end of the connection.</summary>
    private readonly record struct Piece(long Due, byte[] Bytes, int Count);

    private sealed class Direction(int id, Socket from, Socket to)
    {
        public int Id { get; } = id;

        public Socket From { get; } = from;

        public Socket To { get; } = to;

        public Queue<Piece> Pieces { get; } = new();

        /// <summary>How much of the first piece has been sent.</summary>
        public int Sent { get; set; }

        public bool Ended { get; set; }
    }
}
