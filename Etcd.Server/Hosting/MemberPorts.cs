using Etcd.Server.Api.Http;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Hosting.Listeners;
using Etcd.Server.Io.Os;
using Etcd.Server.Lifecycle;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Peers.Http;
using Etcd.Server.Primitives;
using Etcd.Server.Tls;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting.Systemd;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting;

/// <summary>Runs a <see cref="MemberDriver"/> with real sockets, threads and files.</summary>
#pragma warning disable CA1001 // RunAsync disposes of what it opens.
internal sealed class MemberPorts(ServerOptions flags, ILoggerFactory logging, ILogger log) : IMemberPorts
#pragma warning restore CA1001
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromMilliseconds(500);

    private readonly ServerOptions _options = PeerTls.NamePeers(flags, OsFileSystem.Instance);
    private readonly TaskCompletionSource<ServerMember> _started = TaskSource.New<ServerMember>();
    private WebApplication? _idle;
    private WebApplication? _clients;
    private WebApplication? _metrics;
    private Task<IDisposable?>? _announcing;

    /// <summary>Whether the member shares its process with tests. It then leaves systemd and the heap alone, and stops without a handover.</summary>
    public bool IsEmbedded { get; init; }

    public bool HasPeerPort { get; init; } = true;

    public TimeProvider Clock { get; init; } = TimeProvider.System;

    /// <summary>The time by which leases expire and writes are timed; null for <see cref="Clock"/>.</summary>
    public TimeProvider? LeaseClock { get; init; }

    /// <summary>Null before <see cref="RunAsync"/>.</summary>
    public ProcessStatus? Status { get; private set; }

    /// <summary>The peer port; null while it is closed.</summary>
    public PeerPort? Peers { get; private set; }

    /// <summary>Completes with the first member that is served on these ports.</summary>
    public Task<ServerMember> Started => _started.Task;

    /// <inheritdoc cref="MemberDriver.RunAsync"/>
    public async Task<int> RunAsync(CancellationToken stop)
    {
        using var calls = new ReportCalls(_options);
        LifecycleDependencies dependencies = calls.DependenciesWith(log);
        Status = new ProcessStatus(dependencies);
        try
        {
            return await new MemberDriver(dependencies, Status, this) { HandsOver = !IsEmbedded }.RunAsync(stop);
        }
        finally
        {
            await CloseAsync();
            await CloseAsync(_idle);
        }
    }

    /// <inheritdoc/>
    public Task ListenAsync() => PeerPort().OpenAsync();

    /// <inheritdoc/>
    public async Task ServeIdleAsync()
    {
        if (_idle is not null)
            return;

        _idle = WaitingServer.Build(_options, logging, () => (Status!.State, Status.WithdrawnData));
        await _idle.StartAsync();
        if (!IsEmbedded)
            SystemdNotify.Notify(ServiceState.Ready, log);
    }

    /// <inheritdoc/>
    public ServerMember Open(ClusterBootstrap bootstrap)
    {
        // A wrong certificate must fail before anything is written.
        if (HasPeerPort)
            _ = PeerPort();

        return MemberThreads.Open(_options, OsFileSystem.Instance, Clock, log, bootstrap, LeaseClock);
    }

    /// <inheritdoc/>
    public async Task ServeAsync(ServerMember member)
    {
        _clients = ClientServer.Build(_options, member, logging);
        _metrics = ClientServer.BuildForMetrics(_options, member, logging);
        await CloseAsync(Interlocked.Exchange(ref _idle, null));
        await _clients.StartAsync();
        // Other members' connections are refused until this member knows them.
        member.Start();
        if (HasPeerPort)
            await PeerPort().ServeAsync((PeerTransport)member.Peers, member.PeerServices);

        if (_metrics is not null)
        {
            await _metrics.StartAsync();
            foreach (EtcdEndpoint endpoint in EndpointsOf(_metrics.Services))
                HostingLogMessages.ServingMetrics(log, endpoint.ToString());
        }

        _announcing = IsEmbedded ? null : AnnounceAsync(member);
        _started.TrySetResult(member);
    }

    /// <inheritdoc/>
    public Task CloseClientsAsync() => StopAsync(_clients!.StopAsync);

    /// <inheritdoc/>
    public async Task CloseAsync()
    {
        if (Interlocked.Exchange(ref _announcing, null) is { } announcing)
            (await announcing)?.Dispose();

        if (Peers is { } peers)
        {
            Peers = null;
            await StopAsync(peers.StopAsync);
            await peers.DisposeAsync();
        }

        await CloseAsync(Interlocked.Exchange(ref _clients, null));
        await CloseAsync(Interlocked.Exchange(ref _metrics, null));
    }

    /// <summary>Resets all connections, as a killed process does. Kestrel closes a port first, so a peer that redials at once is refused.</summary>
    public Task AbortAsync()
    {
        var noGrace = new CancellationToken(canceled: true);
        return Task.WhenAll(Peers?.StopAsync(noGrace) ?? Task.CompletedTask, _clients?.StopAsync(noGrace) ?? Task.CompletedTask);
    }

    private static async Task CloseAsync(WebApplication? server)
    {
        if (server is null)
            return;

        await StopAsync(server.StopAsync);
        await server.DisposeAsync();
    }

    private static async Task StopAsync(Func<CancellationToken, Task> stop)
    {
        using var limit = new CancellationTokenSource(StopTimeout);
        await stop(limit.Token);
    }

    private static IEnumerable<EtcdEndpoint> EndpointsOf(IServiceProvider server) => server.GetRequiredService<EtcdListenerFactory>().Endpoints;

    private PeerPort PeerPort() => Peers ??= new PeerPort(
        _options, logging,
        http => AccessRules.TryRefusePage(http, _options.HostWhitelist) ?? StatusEndpoints.TryServe(http, Status!, _options.AutoBootstrap));

    /// <returns>The monitor that frees memory while the member is idle; null if the member never serves.</returns>
    private async Task<IDisposable?> AnnounceAsync(ServerMember member)
    {
        await member.Serving.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!member.Serving.IsCompletedSuccessfully)
            return null;

        foreach (EtcdEndpoint endpoint in EndpointsOf(_clients!.Services))
        {
            string traffic = _options.ListenClientHttpUrls.Count == 0 ? "grpc+http"
                : _options.ListenClientHttpUrls.Any(u => u.Text == endpoint.ToString()) ? "http" : "grpc";
            if (endpoint.IsTls)
                HostingLogMessages.ServingSecurely(log, traffic, endpoint.ToString());
            else
                HostingLogMessages.ServingInsecurely(log, traffic, endpoint.ToString());
        }

        foreach (EtcdEndpoint endpoint in EndpointsOf(Peers!.Services))
            HostingLogMessages.ServingPeers(log, endpoint.ToString());

        SystemdNotify.Notify(ServiceState.Ready, log);
        return IdleMemoryTrimmer.OfProcess.Start(TimeSpan.FromMilliseconds(_options.ElectionMilliseconds), TimeProvider.System);
    }
}
