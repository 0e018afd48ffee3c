using System.Net;
using System.Threading.Channels;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting.Listeners;

/// <summary>
/// A listening socket that distributes its connections to one queue per protocol, with all bytes unread. Thread-safe. The first <see cref="Attach"/>
/// starts it, and the socket closes when the last logical listener unbinds. For <c>localhost</c> it has a socket on each loopback address.
/// </summary>
internal sealed class SharedListener : IAsyncDisposable
{
    /// <summary>Kestrel takes connections from the queue immediately; this limit only matters during startup.</summary>
    private const int QueuedConnectionsMax = 512;

    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(50);

    private readonly SocketPlan _plan;
    private readonly IConnectionListener[] _sockets;
    private readonly SilentConnections _silent;
    private readonly LiveConnections _live;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly Dictionary<WireProtocol, Channel<ConnectionContext>> _queues = [];
    private readonly TaskCompletionSource _unbound = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly Task _acceptLoop;
    private int _bound;

    public SharedListener(SocketPlan plan, IConnectionListener[] sockets, EtcdListenerOptions options, TimeProvider time, ILogger logger)
    {
        _plan = plan;
        _sockets = sockets;
        _time = time;
        _logger = logger;
        _silent = new SilentConnections(options, time);
        _live = new LiveConnections(options.ShutdownGrace, time);
        _bound = plan.Protocols.Count;
        foreach (WireProtocol protocol in plan.Protocols)
        {
            _queues.Add(protocol, Channel.CreateBounded<ConnectionContext>(
                new BoundedChannelOptions(QueuedConnectionsMax) { FullMode = BoundedChannelFullMode.Wait, SingleReader = true }));
        }

        _acceptLoop = Task.WhenAll(sockets.Select(AcceptLoopAsync));
    }

    /// <summary>The bound address, with the actual port in place of 0.</summary>
    public EndPoint Address => _sockets[0].EndPoint;

    public IConnectionListener Attach(WireProtocol protocol) => new LogicalListener(this, protocol, _queues[protocol].Reader);

    /// <summary>Ends one protocol's queue. Kestrel unbinds all its endpoints together when it stops; the last one closes the socket.</summary>
    public async ValueTask ReleaseAsync(WireProtocol protocol, CancellationToken cancellationToken)
    {
        if (!_queues[protocol].Writer.TryComplete())
            return;

        _live.BeginDrain();
        if (Interlocked.Decrement(ref _bound) == 0)
        {
            foreach (IConnectionListener socket in _sockets)
                await socket.UnbindAsync(cancellationToken);

            await _acceptLoop;
            await _silent.CloseAllAsync();
            _unbound.TrySetResult();
        }
    }

    public async ValueTask DisposeAsync()
    {
        await _unbound.Task;
        foreach (Channel<ConnectionContext> queue in _queues.Values)
        {
            while (queue.Reader.TryRead(out ConnectionContext? connection))
                await CloseAsync(connection);
        }

        _live.Dispose();
        foreach (IConnectionListener socket in _sockets)
            await socket.DisposeAsync();
    }

    private async Task AcceptLoopAsync(IConnectionListener socket)
    {
        // Let the constructor return before accepting connections.
        await Task.Yield();
        while (true)
        {
            try
            {
                if (await socket.AcceptAsync() is not { } connection)
                    return;

                _ = RouteAsync(connection);
            }
            catch (Exception)
            {
                // Out of memory, or the host's logger throws. Nothing can be reported, but the port must keep accepting.
                await Task.Delay(RetryPause, _time);
            }
        }
    }

    private async Task RouteAsync(ConnectionContext connection)
    {
        try
        {
            WireProtocol? protocol = await ProtocolOfAsync(connection);
            if (protocol is { } known && _queues.TryGetValue(Served(known), out Channel<ConnectionContext>? queue) && await HandOverAsync(connection, queue))
                return;
        }
        catch (Exception failure)
        {
            ListenerLogMessages.ConnectionFailed(_logger, _plan.ToString(), failure);
        }

        await CloseAsync(connection);
    }

    private ValueTask<WireProtocol?> ProtocolOfAsync(ConnectionContext connection) =>
        _queues.Count == 1 ? new(_plan.Protocols[0]) : _silent.PeekAsync(connection);

    /// <summary>Sends TLS clients on a port without TLS to the HTTP/1.1 endpoint, which answers with a bad request.</summary>
    private WireProtocol Served(WireProtocol protocol) =>
        _queues.ContainsKey(protocol) ? protocol : WireProtocol.Http1;

    private async ValueTask<bool> HandOverAsync(ConnectionContext connection, Channel<ConnectionContext> queue)
    {
        _live.Add(connection);
        try
        {
            await queue.Writer.WriteAsync(connection);
            return true;
        }
        catch (ChannelClosedException)
        {
            return false;
        }
    }

    private static async ValueTask CloseAsync(ConnectionContext connection)
    {
        connection.Abort();
        await connection.DisposeAsync();
    }
}
