using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Etcd.Server.Primitives;

namespace Etcd.Server.Hosting.Listeners;

/// <summary>
/// A listen URL in the form of etcd's flags: <c>http://127.0.0.1:2379</c>, <c>https://[::]:2379</c>, <c>unix://path</c> or <c>unixs://path</c>.
/// Immutable. Every instance can be bound.
/// </summary>
internal sealed record EtcdEndpoint
{
    private EtcdEndpoint(string scheme, string host, int port)
    {
        Scheme = scheme;
        Host = host;
        Port = port;
    }

    /// <summary><c>http</c>, <c>https</c>, <c>unix</c> or <c>unixs</c>.</summary>
    public string Scheme { get; }

    /// <summary>The host without brackets, or the path of a unix socket.</summary>
    public string Host { get; }

    /// <summary>The TCP port; 0 for any free port, and for unix sockets.</summary>
    public int Port { get; }

    public bool IsTls => Scheme is "https" or "unixs";

    /// <summary>Whether this is a unix domain socket, with its path in <see cref="Host"/>.</summary>
    public bool IsUnixSocket => Scheme is "unix" or "unixs";

    public bool IsLocalhost => !IsUnixSocket && Host.Equals("localhost", StringComparison.OrdinalIgnoreCase);

    /// <summary>Converts a URL to a listen URL.</summary>
    /// <exception cref="FormatException">Its host is a name to which a socket cannot be bound.</exception>
    public static EtcdEndpoint From(EtcdUrl url)
    {
        ArgumentNullException.ThrowIfNull(url);
        url.CheckBindable();
        return new EtcdEndpoint(url.Scheme, url.IsUnix ? url.Path : url.Host, url.Port);
    }

    /// <summary>The same endpoint at the port that the system chose.</summary>
    public EtcdEndpoint WithPort(int port) => new(Scheme, Host, port);

    public override string ToString()
    {
        if (IsUnixSocket)
            return $"{Scheme}://{Host}";

        string host = Host.Contains(':', StringComparison.Ordinal) ? $"[{Host}]" : Host;
        return string.Create(CultureInfo.InvariantCulture, $"{Scheme}://{host}:{Port}");
    }

    /// <summary>
    /// The address to bind. As with Go's listeners, the unspecified address of either family means all addresses of both, and <c>localhost</c> means
    /// IPv4 loopback; see also <see cref="SocketPlan.AddsIPv6Loopback"/>.
    /// </summary>
    internal EndPoint ToSocketAddress()
    {
        if (IsUnixSocket)
            return new UnixDomainSocketEndPoint(Host);

        if (IsLocalhost)
            return new IPEndPoint(IPAddress.Loopback, Port);

        var address = IPAddress.Parse(Host);
        return address.Equals(IPAddress.Any) && Socket.OSSupportsIPv6
            ? new IPEndPoint(IPAddress.IPv6Any, Port)
            : new IPEndPoint(address, Port);
    }
}
