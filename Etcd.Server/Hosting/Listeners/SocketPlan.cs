using System.Net;
using System.Net.Sockets;

namespace Etcd.Server.Hosting.Listeners;

/// <summary>A socket to open, and its listen URLs: <c>http</c> and <c>https</c> may share a port.</summary>
internal sealed class SocketPlan(EndPoint address, IReadOnlyList<EtcdEndpoint> endpoints)
{
    public EndPoint Address { get; } = address;

    public IReadOnlyList<EtcdEndpoint> Endpoints { get; } = endpoints;

    public IReadOnlyList<WireProtocol> Protocols { get; } = ProtocolsOf(endpoints);

    /// <summary>Whether to listen on ::1 too, where Windows and macOS look for <c>localhost</c> first. False if ::1 has its own URL.</summary>
    public bool AddsIPv6Loopback { get; private init; }

    /// <summary>Groups URLs by socket. Each port 0 gets its own socket.</summary>
    public static IReadOnlyList<SocketPlan> Group(IReadOnlyList<EtcdEndpoint> endpoints)
    {
        var sockets = new List<(EndPoint Address, List<EtcdEndpoint> Endpoints)>();
        foreach (EtcdEndpoint endpoint in endpoints)
        {
            EndPoint address = endpoint.ToSocketAddress();
            List<EtcdEndpoint>? shared = address is IPEndPoint { Port: 0 } ? null : sockets.Find(s => SameSocket(s.Address, address)).Endpoints;
            if (shared is null)
            {
                sockets.Add((address, [endpoint]));
            }
            else if (!shared.Contains(endpoint))
            {
                shared.Add(endpoint);
            }
        }

        return sockets.ConvertAll(s => new SocketPlan(s.Address, s.Endpoints)
        {
            AddsIPv6Loopback = s.Endpoints.Find(e => e.IsLocalhost) is { } local
                && (local.Port == 0 || !sockets.Exists(other => other.Address.Equals(new IPEndPoint(IPAddress.IPv6Loopback, local.Port)))),
        });
    }

    public override string ToString() => Endpoints[0].ToString();

    private static bool SameSocket(EndPoint left, EndPoint right) => (left, right) switch
    {
        (UnixDomainSocketEndPoint a, UnixDomainSocketEndPoint b) => a.ToString() == b.ToString(),
        _ => left.Equals(right),
    };

    private static WireProtocol[] ProtocolsOf(IReadOnlyList<EtcdEndpoint> endpoints)
    {
        bool clear = endpoints.Any(e => !e.IsTls);
        bool tls = endpoints.Any(e => e.IsTls);
        return (clear, tls) switch
        {
            (true, true) => [WireProtocol.Http1, WireProtocol.Http2, WireProtocol.Tls],
            (true, false) => [WireProtocol.Http1, WireProtocol.Http2],
            _ => [WireProtocol.Tls],
        };
    }
}
