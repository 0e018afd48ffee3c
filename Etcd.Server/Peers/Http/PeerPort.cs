using Etcd.Server.Hosting.Flags;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Peers.Http;

/// <summary>
/// The server on --listen-peer-urls. If the member has no data, the port opens before the member exists, because empty members wait
/// for each other's responses. The member then takes the port over without a gap.
/// </summary>
/// <param name="options">The listen URLs and the certificate.</param>
/// <param name="logging">Creates the loggers.</param>
/// <param name="process">Sees each request first, and returns null unless it serves it.</param>
internal sealed class PeerPort(ServerOptions options, ILoggerFactory logging, Func<HttpContext, Task?>? process = null) : IAsyncDisposable
{
    private readonly WebApplication _server = PeerServer.Build(options, logging);
    private volatile RequestDelegate _member = FirstStartEndpoints.NotStartedAsync;
    private bool _isOpen;

    /// <summary>Provides the addresses in use.</summary>
    public IServiceProvider Services => _server.Services;

    /// <summary>Serves a member that has started.</summary>
    /// <param name="transport">Receives the messages.</param>
    /// <param name="services">Handles the other requests.</param>
    /// <param name="cancellation">Cancels the start.</param>
    public Task ServeAsync(PeerTransport transport, IPeerServices services, CancellationToken cancellation = default)
    {
        IApplicationBuilder member = ((IApplicationBuilder)_server).New();
        member.UseRouting();
        member.UseEndpoints(endpoints => endpoints.MapPeers(transport, services));
        _member = member.Build();
        return OpenAsync(cancellation);
    }

    public Task StopAsync(CancellationToken cancellation) => _server.StopAsync(cancellation);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _server.DisposeAsync();

    /// <summary>Opens the port, unless it is open.</summary>
    public async Task OpenAsync(CancellationToken cancellation = default)
    {
        if (_isOpen)
            return;

        _isOpen = true;
        _server.Run(http => process?.Invoke(http) ?? _member(http));
        await _server.StartAsync(cancellation);
    }
}
