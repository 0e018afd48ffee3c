using System.Net;
using System.Net.Sockets;
using System.Runtime.CompilerServices;
using Etcd.Server.Primitives;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting.Listeners;

/// <summary>
/// A listening socket that creates Kestrel's connections. If the process has no file descriptors or memory left, Kestrel's own listener retries in a
/// tight loop, and the runtime ends a process that cannot open its own files. So this one keeps some descriptors free.
/// </summary>
internal sealed class SocketListener : IConnectionListener
{
    // A shortage of descriptors or memory takes a while to pass.
    private static readonly TimeSpan RetryPause = TimeSpan.FromMilliseconds(50);

    private readonly Socket _socket;
    private readonly SocketConnectionContextFactory _connections;
    private readonly bool _noDelay;
    private readonly ConnectionLimit? _limit;
    private readonly int _fileMax;
    private readonly TimeProvider _time;
    private readonly ILogger _logger;
    private readonly CancellationTokenSource _unbound = new();
    private readonly LoggerThrottle _line;

    /// <summary>Starts to listen.</summary>
    /// <param name="socket">A bound socket, which is closed with the listener.</param>
    /// <param name="transport">Kestrel's socket settings.</param>
    /// <param name="options">Has the number of file descriptors to keep free.</param>
    /// <param name="limit">Limits the number of connections; null for no limit.</param>
    /// <param name="time">The clock.</param>
    /// <param name="loggers">Creates the logger.</param>
    public SocketListener(
        Socket socket, SocketTransportOptions transport, EtcdListenerOptions options, ConnectionLimit? limit, TimeProvider time, ILoggerFactory loggers)
    {
        socket.Listen(transport.Backlog);
        _socket = socket;
        _noDelay = transport.NoDelay && socket.LocalEndPoint is IPEndPoint;
        _limit = limit;
        _fileMax = OperatingSystem.IsWindows() || FileDescriptorLimit.Current is not { } files ? int.MaxValue : files - options.ReservedFileDescriptors;
        _time = time;
        _line = new LoggerThrottle(time, TimeSpan.FromMinutes(10));
        _logger = loggers.CreateLogger("Etcd.Server.Listeners");
        _connections = new SocketConnectionContextFactory(Settings(transport), loggers.CreateLogger("Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets"));
        options.PrepareConnections?.Invoke(_connections);
        EndPoint = socket.LocalEndPoint!;
    }

    public EndPoint EndPoint { get; }

    public async ValueTask<ConnectionContext?> AcceptAsync(CancellationToken cancellationToken = default)
    {
        while (!_unbound.IsCancellationRequested)
        {
            try
            {
                if (Connect(await _socket.AcceptAsync(_unbound.Token)) is { } connection)
                    return connection;
            }
            catch (Exception e)
            {
                await PauseAsync(e);
            }
        }

        return null;
    }

    public ValueTask UnbindAsync(CancellationToken cancellationToken = default)
    {
        _unbound.Cancel();
        _socket.Dispose();
        return default;
    }

    public async ValueTask DisposeAsync()
    {
        await UnbindAsync();
        _connections.Dispose();
    }

    /// <summary>Creates the connection. Returns null if there are too many, and closes the socket.</summary>
    private ConnectionContext? Connect(Socket socket)
    {
        bool hasPlace = false;
        try
        {
            // A new file gets the lowest free number, so at least that many are open.
            if (socket.Handle >= _fileMax)
                throw new SocketException((int)SocketError.TooManyOpenSockets);

            if (_limit is null)
                return Create(socket);

            hasPlace = _limit.TryEnter();
            if (!hasPlace)
            {
                socket.Dispose();
                return null;
            }

            ConnectionContext connection = Create(socket);
            if (_limit.Admit(connection) is { } admitted)
                return admitted;

            _limit.Leave();
            connection.Abort();
            connection.DisposeAsync().AsTask().MayFailLate();
            return null;
        }
        catch
        {
            if (hasPlace)
                _limit!.Leave();

            socket.Dispose();
            throw;
        }
    }

    private ConnectionContext Create(Socket socket)
    {
        if (_noDelay)
            socket.NoDelay = true;

        TcpOptions.RetransmitWithoutBackoff(socket);
        return _connections.Create(socket);
    }

    private async ValueTask PauseAsync(Exception failure)
    {
        if (_unbound.IsCancellationRequested || failure is SocketException { SocketErrorCode: SocketError.ConnectionReset or SocketError.ConnectionAborted })
        {
            // The server stops, or the client disconnected while it was queued.
            return;
        }

        // macOS rejects options on a connection that has been reset (setsockopt(2), EINVAL).
        if (OperatingSystem.IsMacOS() && failure is SocketException { SocketErrorCode: SocketError.InvalidArgument })
            return;

        if (_line.IsDue())
            ListenerLogMessages.AcceptFailed(_logger, EndPoint.ToString()!, failure.Message);

        await Task.Delay(RetryPause, _time, _unbound.Token).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    private static SocketConnectionFactoryOptions Settings(SocketTransportOptions transport)
    {
        try
        {
            return SameAs(transport);
        }
        catch (MissingMethodException)
        {
            // Unlike Kestrel's defaults: its pool never returns memory, and it may reset connections that clients have closed.
            return new SocketConnectionFactoryOptions
            {
                IOQueueCount = transport.IOQueueCount,
                MaxReadBufferSize = transport.MaxReadBufferSize,
                MaxWriteBufferSize = transport.MaxWriteBufferSize,
                UnsafePreferInlineScheduling = transport.UnsafePreferInlineScheduling,
                WaitForDataBeforeAllocatingBuffer = transport.WaitForDataBeforeAllocatingBuffer,
            };
        }
    }

    // Creates connections like Kestrel's listener. The transport's memory pool and the way it closes connections have no public API.
    [UnsafeAccessor(UnsafeAccessorKind.Constructor)]
    private static extern SocketConnectionFactoryOptions SameAs(SocketTransportOptions transport);
}
