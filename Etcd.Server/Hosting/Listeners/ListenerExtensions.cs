using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Etcd.Server.Hosting.Listeners;

/// <summary>Lets Kestrel serve gRPC and HTTP/1.1 on one port, with and without TLS.</summary>
internal static class ListenerExtensions
{
    /// <summary>Registers the transport that <see cref="ListenAdmitting"/> needs.</summary>
    public static IServiceCollection AddEtcdListeners(this IServiceCollection services)
    {
        ArgumentNullException.ThrowIfNull(services);
        services.AddOptions<EtcdListenerOptions>();
        services.TryAddSingleton<EtcdListenerFactory>();
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IConnectionListenerFactory, EtcdListenerFactory>(
            static provider => provider.GetRequiredService<EtcdListenerFactory>()));
        return services;
    }

    /// <summary>
    /// Listens on the given URLs. On a clear-text socket, the first bytes distinguish HTTP/2 with prior knowledge from HTTP/1.1; on a TLS socket,
    /// ALPN does. If http and https URLs share a port, the first bytes also identify TLS.
    /// </summary>
    /// <param name="kestrel">The server's options; see <see cref="KestrelDefaults"/> for its limits.</param>
    /// <param name="endpoints">The listen URLs.</param>
    /// <param name="tls">TLS settings; required if a URL is https or unixs.</param>
    /// <param name="also">Adds middleware to the connections, inside TLS; null for none.</param>
    internal static void ListenAdmitting(
        this KestrelServerOptions kestrel, IReadOnlyList<EtcdEndpoint> endpoints, TlsPort? tls, Action<ListenOptions>? also = null)
    {
        foreach (SocketPlan plan in SocketPlan.Group(endpoints))
        {
            foreach (WireProtocol protocol in plan.Protocols)
            {
                kestrel.Listen(new LogicalEndPoint(plan, protocol), listen =>
                {
                    Configure(listen, protocol, tls);
                    also?.Invoke(listen);
                });
            }
        }
    }

    private static void Configure(ListenOptions listen, WireProtocol protocol, TlsPort? tls)
    {
        switch (protocol)
        {
            case WireProtocol.Http1:
                listen.Protocols = HttpProtocols.Http1;
                listen.Use(TlsRejections.LoggedWithoutTls(listen.ApplicationServices));
                break;
            case WireProtocol.Http2:
                listen.Protocols = HttpProtocols.Http2;
                break;
            default:
                listen.Protocols = HttpProtocols.Http1AndHttp2;
                listen.Use(TlsRejections.Logged(listen.ApplicationServices));
                listen.UseHttps(tls!.Configure);
                listen.Use(TlsRejections.Admitted(tls));
                break;
        }
    }
}
