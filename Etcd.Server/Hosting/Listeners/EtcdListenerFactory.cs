using System.Net;
using System.Net.Sockets;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Etcd.Server.Hosting.Listeners;

/// <summary>
/// Binds the endpoints that <see cref="ListenerExtensions.ListenAdmitting"/> passed to Kestrel. Kestrel binds the protocols of a socket
/// one after another: the first opens the socket, the others join it. Other endpoints are left to other transports.
/// </summary>
internal sealed class EtcdListenerFactory : IConnectionListenerFactory, IConnectionListenerFactorySelector, IDisposable
{
    private readonly SocketTransportOptions _sockets;
    private readonly EtcdListenerOptions _options;
    private readonly ConnectionLimit? _limit;
    private readonly TimeProvider _time;
    private readonly ILoggerFactory _loggers;
    private readonly ILogger _logger;
    private readonly Lock _lock = new();
    private readonly SemaphoreSlim _binding = new(1, 1);
    private readonly Dictionary<SocketPlan, SharedListener> _listeners = [];
    private readonly List<EtcdEndpoint> _bound = [];

    public EtcdListenerFactory(
        IOptions<SocketTransportOptions> socketOptions,
        IOptions<EtcdListenerOptions> options,
        ILoggerFactory loggers,
        TimeProvider? time = null)
    {
        _sockets = socketOptions.Value;
        _options = options.Value;
        _time = time ?? TimeProvider.System;
        _loggers = loggers;
        _logger = loggers.CreateLogger("Etcd.Server.Listeners");
        _limit = _options.Admit is { } admit
            ? new ConnectionLimit(_options.ConnectionsMax, admit, _options.OnConnectionsMax, _time, _logger)
            {
                Headroom = _options.ConnectionsHeadroom,
            }
            : null;
    }

    /// <summary>The listen URLs in the order of binding, with the actual port in place of 0. Complete once the host has started.</summary>
    public IReadOnlyList<EtcdEndpoint> Endpoints
    {
        get
        {
            lock (_lock)
                return [.. _bound];
        }
    }

    public bool CanBind(EndPoint endpoint) => endpoint is LogicalEndPoint;

    public async ValueTask<IConnectionListener> BindAsync(EndPoint endpoint, CancellationToken cancellationToken = default)
    {
        if (endpoint is not LogicalEndPoint logical)
            throw new NotSupportedException($"{endpoint} is not an endpoint of this listener");

        await _binding.WaitAsync(cancellationToken);
        try
        {
            if (!_listeners.TryGetValue(logical.Plan, out SharedListener? shared))
            {
                shared = Open(logical.Plan);
                _listeners.Add(logical.Plan, shared);
            }

            return shared.Attach(logical.Protocol);
        }
        finally
        {
            _binding.Release();
        }
    }

    public void Dispose() => _binding.Dispose();

    private SharedListener Open(SocketPlan plan)
    {
        SocketListener first = Bind(plan);
        int port = first.EndPoint is IPEndPoint ip ? ip.Port : 0;
        IConnectionListener[] sockets = plan.AddsIPv6Loopback && TryBindIPv6Loopback(port) is { } second ? [first, second] : [first];
        var shared = new SharedListener(plan, sockets, _options, _time, _logger);
        lock (_lock)
            _bound.AddRange(plan.Endpoints.Select(e => e.WithPort(port)));

        return shared;
    }

    private SocketListener Bind(SocketPlan plan)
    {
        if (plan.Address is UnixDomainSocketEndPoint unix)
        {
            // A killed member leaves its socket file behind. Like etcd, remove it before binding.
            File.Delete(unix.ToString());
        }

        try
        {
            return Listen(plan.Address);
        }
        catch (SocketException inUse) when (inUse.SocketErrorCode == SocketError.AddressAlreadyInUse)
        {
            throw new AddressInUseException($"{Describe(plan)}: bind: address already in use", inUse);
        }
        catch (SocketException failure)
        {
            throw new IOException($"{Describe(plan)}: bind: {failure.Message}", failure);
        }
    }

    /// <summary>etcd does not bind this address, so a failure must not prevent the start.</summary>
    private SocketListener? TryBindIPv6Loopback(int port)
    {
        var address = new IPEndPoint(IPAddress.IPv6Loopback, port);
        try
        {
            return Listen(address);
        }
        catch (SocketException failure)
        {
            // Other errors mean that this machine has no IPv6.
            if (failure.SocketErrorCode is SocketError.AddressAlreadyInUse or SocketError.AccessDenied)
                ListenerLogMessages.IPv6LoopbackTaken(_logger, address.ToString(), failure.Message);

            return null;
        }
    }

    private SocketListener Listen(EndPoint address)
    {
        Socket socket = _sockets.CreateBoundListenSocket(address);
        try
        {
            return new SocketListener(socket, _sockets, _options, _limit, _time, _loggers);
        }
        catch
        {
            socket.Dispose();
            throw;
        }
    }

    private static string Describe(SocketPlan plan) =>
        plan.Address is UnixDomainSocketEndPoint unix ? $"listen unix {unix}" : $"listen tcp {plan.Endpoints[0].ToString().Split("://")[1]}";
}
