using Etcd.Server.Hosting.Flags;
using Etcd.Server.Primitives;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Peers.Http;

/// <summary>
/// The server on --listen-peer-urls. If the member has no data, it opens before the member exists, because empty members wait for each other's answers.
/// Then the member takes it over without a gap.
/// </summary>
/// <param name="options">The listen URLs and the certificate.</param>
/// <param name="logging">Creates the loggers.</param>
/// <param name="recovery">Serves <see cref="PeerPaths.Recovery"/> whenever the port is open; null for nobody.</param>
internal sealed class PeerPort(ServerOptions options, ILoggerFactory logging, RequestDelegate? recovery = null) : IFirstStartPort, IAsyncDisposable
{
    private readonly WebApplication _server = PeerServer.Build(options, logging);
    private readonly TaskCompletionSource _asking = TaskSource.New();
    private RequestDelegate? _serve;
    private bool _isOpen;

    /// <summary>Provides the addresses in use.</summary>
    public IServiceProvider Services => _server.Services;

    /// <summary>Completes when a member without data begins to ask the others. With data, it never does.</summary>
    public Task Asking => _asking.Task;

    /// <inheritdoc/>
    public async Task OpenAsync(Func<FirstStartQuestion, FirstStartAnswer> answer, Action<PeerAddress>? dialed, CancellationToken cancellation)
    {
        await OpenAsync(http => FirstStartEndpoints.ServeAsync(http, answer, dialed), cancellation);
        _asking.TrySetResult();
    }

    /// <summary>Serves a member that has started.</summary>
    /// <param name="transport">Receives the messages.</param>
    /// <param name="services">Handles the other requests.</param>
    /// <param name="cancellation">Cancels the start.</param>
    public Task ServeAsync(PeerTransport transport, IPeerServices services, CancellationToken cancellation = default)
    {
        IApplicationBuilder member = ((IApplicationBuilder)_server).New();
        member.UseRouting();
        member.UseEndpoints(endpoints => endpoints.MapPeers(transport, services));
        return OpenAsync(member.Build(), cancellation);
    }

    /// <summary>Opens the port without a member, which is idle or not yet open.</summary>
    public Task OpenForRecoveryAsync() => recovery is null ? Task.CompletedTask : OpenAsync(FirstStartEndpoints.NotStartedAsync, CancellationToken.None);

    public Task StopAsync(CancellationToken cancellation) => _server.StopAsync(cancellation);

    /// <inheritdoc/>
    public ValueTask DisposeAsync() => _server.DisposeAsync();

    private async Task OpenAsync(RequestDelegate serve, CancellationToken cancellation)
    {
        Volatile.Write(ref _serve, serve);
        if (_isOpen)
            return;

        _isOpen = true;
        _server.Run(http => recovery is not null && http.Request.Path.Value == PeerPaths.Recovery ? recovery(http) : Volatile.Read(ref _serve)!(http));
        await _server.StartAsync(cancellation);
    }
}
