using System.Net;
using System.Net.Sockets;
using Etcd.TestKit.Processes;

namespace Etcd.TestKit.Network;

/// <summary>
/// A TCP proxy between a client and a server. The test cuts or resets connections, holds back, drops or delays data, or stops listening. Every fault
/// is triggered by a command or a byte count, never by chance or time, except for <see cref="Delay"/>, where time is the fault. Safe for concurrent
/// use.
/// </summary>
public sealed class FaultProxy : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly HashSet<ProxyLink> _links = [];
    private readonly CancellationTokenSource _ending = new();
    private TcpListener _listener;
    private IPEndPoint _target;
    private Task _accepting;
    private int _accepted;

    private FaultProxy(IPEndPoint target)
    {
        _target = target;
        // A port from the system's range could be lost while the proxy refuses connections: any outgoing connection could take it, even that of a
        // client that tries it.
        Port = FreePorts.Take();
        _listener = new TcpListener(IPAddress.Loopback, Port);
        _listener.Start();
        _accepting = AcceptAsync(_listener);
    }

    /// <summary>The port that it listens on.</summary>
    public int Port { get; }

    /// <summary>The URL for clients.</summary>
    public string Url => $"http://127.0.0.1:{Port}";

    /// <summary>How many connections were accepted.</summary>
    public int Accepted => Volatile.Read(ref _accepted);

    /// <summary>How many connections are open.</summary>
    public int Open
    {
        get
        {
            lock (_gate)
                return _links.Count;
        }
    }

    /// <summary>
    /// Maps the number of a new connection (from 1) to the count of bytes sent to the client after which it is reset, possibly in the middle of a
    /// message; null for never.
    /// </summary>
    public Func<int, long?>? ResetAfterBytes { get; set; }

    /// <summary>How long to delay each piece of data, in both directions.</summary>
    public TimeSpan Delay { get; set; }

    /// <summary>Sees each piece of data before it is passed on, so that a fault can begin with a certain request.</summary>
    public Action<ReadOnlyMemory<byte>>? Inspect { get; set; }

    internal ProxyGate ToServer { get; } = new();

    internal ProxyGate ToClient { get; } = new();

    internal CancellationToken Ending => _ending.Token;

    /// <summary>Starts a proxy in front of a server.</summary>
    /// <param name="url">The server's URL, with an IPv4 address.</param>
    public static FaultProxy Start(string url) => new(AddressOf(url));

    /// <summary>Connects new connections to another server. Open ones stay.</summary>
    public void Redirect(string url) => Volatile.Write(ref _target, AddressOf(url));

    /// <summary>Closes all connections as an ending process does: FIN to both sides.</summary>
    public void Cut() => EndAll(reset: false);

    /// <summary>Resets all connections: RST to both sides.</summary>
    public void Reset() => EndAll(reset: true);

    /// <summary>
    /// Holds back all data in this direction, on every connection, without losing any: simulates a half-open connection, or with both directions a
    /// frozen one. <see cref="Release"/> resumes the flow.
    /// </summary>
    public void Hold(ProxyDirection direction)
    {
        if (direction.HasFlag(ProxyDirection.ToServer))
            ToServer.Close();

        if (direction.HasFlag(ProxyDirection.ToClient))
            ToClient.Close();
    }

    /// <summary>Ends <see cref="Hold"/> in both directions.</summary>
    public void Release()
    {
        ToServer.Open();
        ToClient.Open();
    }

    /// <summary>Drops all further data of the open connections, in both directions; new connections work.</summary>
    public void BlackHole()
    {
        lock (_gate)
        {
            foreach (ProxyLink link in _links)
                link.LosesBytes = true;
        }
    }

    /// <summary>Stops listening, so that new connections are refused. Open ones stay.</summary>
    public async Task RefuseAsync()
    {
        _listener.Stop();
        await _accepting;
    }

    /// <summary>Listens again.</summary>
    public void Accept()
    {
        _listener = new TcpListener(IPAddress.Loopback, Port);
        _listener.Start();
        _accepting = AcceptAsync(_listener);
    }

    public async ValueTask DisposeAsync()
    {
        if (_ending.IsCancellationRequested)
            return;

        await _ending.CancelAsync();
        _listener.Stop();
        await _accepting;
        Reset();
        _ending.Dispose();
    }

    private static IPEndPoint AddressOf(string url)
    {
        var uri = new Uri(url);
        return new IPEndPoint(IPAddress.Parse(uri.Host), uri.Port);
    }

    internal void Remove(ProxyLink link)
    {
        lock (_gate)
            _links.Remove(link);
    }

    private void EndAll(bool reset)
    {
        ProxyLink[] links;
        lock (_gate)
            links = [.. _links];

        foreach (ProxyLink link in links)
            link.End(reset);
    }

    private async Task AcceptAsync(TcpListener listener)
    {
        try
        {
            while (true)
            {
                Socket client = await listener.AcceptSocketAsync(_ending.Token);
                int number = Interlocked.Increment(ref _accepted);
                _ = LinkAsync(client, ResetAfterBytes?.Invoke(number));
            }
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException or ObjectDisposedException or InvalidOperationException)
        {
            // The listener was stopped.
        }
    }

    private async Task LinkAsync(Socket client, long? resetAfter)
    {
        var server = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        client.NoDelay = true;
        using var link = new ProxyLink(this, client, server, resetAfter);
        lock (_gate)
            _links.Add(link);

        try
        {
            await server.ConnectAsync(Volatile.Read(ref _target), _ending.Token);
        }
        catch (Exception e) when (e is SocketException or OperationCanceledException or ObjectDisposedException)
        {
            return;
        }

        await link.RunAsync();
    }
}
