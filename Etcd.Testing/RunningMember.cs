using Etcd.Server;
using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io.Os;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Peers.Http;
using Etcd.Testing.Faults;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;

namespace Etcd.Testing;

/// <summary>A member with its web servers, from a start to the next stop.</summary>
internal sealed class RunningMember : IAsyncDisposable
{
    private readonly WebApplication _clients;
    private readonly PeerPort? _peers;

    private RunningMember(EtcdMember member, WebApplication clients, PeerPort? peers, MemberFaults faults)
    {
        Member = member;
        Faults = faults;
        _clients = clients;
        _peers = peers;
    }

    public EtcdMember Member { get; }

    public MemberFaults Faults { get; }

    /// <summary>Starts a member and returns once it serves requests.</summary>
    /// <param name="options">The flags.</param>
    /// <param name="dials">The connections between the cluster's members; null if the member does not listen to others.</param>
    /// <param name="leaseClock">The time by which leases expire and writes are timed; null for the system's.</param>
    /// <param name="logging">Creates its loggers.</param>
    /// <param name="cancellation">Cancels the start.</param>
    /// <exception cref="IOException">A port is in use.</exception>
    public static async Task<RunningMember> StartAsync(
        ServerOptions options, PeerDials? dials, TimeProvider? leaseClock, ILoggerFactory logging, CancellationToken cancellation)
    {
        bool hasPeers = dials is not null;
        var faults = new MemberFaults(dials);
        options = options with { Faults = faults };
        ListenCheck.EnsureFree(hasPeers ? [.. options.ListenClientUrls, .. options.ListenPeerUrls] : options.ListenClientUrls);
        ILogger log = logging.CreateLogger("Etcd.Server.EtcdMember");
        PeerPort? peers = hasPeers ? new PeerPort(options, logging) : null;
        EtcdMember? member = null;
        WebApplication? clients = null;
        try
        {
            ClusterBootstrap? bootstrap = peers is null ? null
                : await ClusterBootstrap.FindAsync(options, OsFileSystem.Instance, peers, log, cancellation).ConfigureAwait(false);
            member = MemberThreads.Open(options, OsFileSystem.Instance, TimeProvider.System, log, bootstrap, leaseClock);
            clients = ClientServer.Build(options, member, logging);
            await clients.StartAsync(cancellation).ConfigureAwait(false);
            member.Start();
            if (peers is not null)
                await peers.ServeAsync((PeerTransport)member.Peers, member.PeerServices, cancellation).ConfigureAwait(false);

            await member.Started.WaitAsync(cancellation).ConfigureAwait(false);
            return new RunningMember(member, clients, peers, faults);
        }
        catch
        {
            if (clients is not null)
                await clients.DisposeAsync().ConfigureAwait(false);
            if (member is not null)
                await member.DisposeAsync().ConfigureAwait(false);
            if (peers is not null)
                await peers.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Stops the member without handing over its leadership. A paused member sends nothing more, like a killed process. Releases the folder
    /// and the ports whatever fails on the way.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        Member.BeginStop();
        try
        {
            await (Faults.IsPaused ? AbortAsync() : _clients.StopAsync()).ConfigureAwait(false);
        }
        finally
        {
            await _clients.DisposeAsync().ConfigureAwait(false);
            // Closes the streams to the peers, so that their server has nothing to wait for.
            await Member.DisposeAsync().ConfigureAwait(false);
            if (_peers is not null)
                await _peers.DisposeAsync().ConfigureAwait(false);
        }
    }

    // Kestrel closes a port before it resets the connections, so a peer that redials at once is refused.
    private Task AbortAsync()
    {
        var noGrace = new CancellationToken(canceled: true);
        Member.EndRequests();
        return Task.WhenAll(_peers?.StopAsync(noGrace) ?? Task.CompletedTask, _clients.StopAsync(noGrace));
    }
}
