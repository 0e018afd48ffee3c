using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Hosting.Listeners;
using Etcd.Server.Tls;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.AspNetCore.Server.Kestrel.Transport.Sockets;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Peers.Http;

/// <summary>Builds the web server on --listen-peer-urls.</summary>
internal static class PeerServer
{
    /// <summary>
    /// Buffer size of a stream's connection before the writer has to wait: large enough for a batch of entries, so that a single flush never waits.
    /// </summary>
    private const int ConnectionBufferBytes = 1024 * 1024;

    /// <summary>Builds the server, which does not answer anything yet.</summary>
    /// <param name="options">The listen URLs and the certificate.</param>
    /// <param name="logging">Creates the loggers.</param>
    public static WebApplication Build(ServerOptions options, ILoggerFactory logging)
    {
        WebApplicationBuilder builder = ClientServer.NewBuilder(logging, options.ListenPeerUrls, options, PeerTls.ForServer(options));
        builder.Services.AddRoutingCore();
        builder.Services.Configure<EtcdListenerOptions>(listeners => listeners.IsForPeers = true);
        builder.Services.Configure<KestrelServerOptions>(kestrel => kestrel.Limits.MaxResponseBufferSize = ConnectionBufferBytes);
        // The thread that has a message sends it itself, instead of waking a pool thread. Requests still arrive on the thread pool.
        builder.Services.Configure<SocketTransportOptions>(static sockets => sockets.UnsafePreferInlineScheduling = true);
        builder.Services.AddSingleton<IMemoryPoolFactory<byte>>(_ => new PeerBufferPool(ProcessHeap.BudgetFor(options).BufferBytes));
        return builder.Build();
    }
}
