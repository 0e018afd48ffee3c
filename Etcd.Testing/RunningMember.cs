using Etcd.Server;
using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;
using Etcd.Testing.Faults;
using Microsoft.Extensions.Logging;

namespace Etcd.Testing;

/// <summary>A member with its web servers, from a start to the next stop.</summary>
internal sealed class RunningMember : IAsyncDisposable
{
    private readonly CancellationTokenSource _stop = new();
    private readonly MemberPorts _ports;
    private readonly Task _running;

    private RunningMember(MemberPorts ports, MemberFaults faults)
    {
        (_ports, Faults) = (ports, faults);
        _running = Task.Run(() => ports.RunAsync(_stop.Token));
    }

    public ServerMember Member => _ports.Started.Result;

    public MemberFaults Faults { get; }

    /// <summary>Starts a member and returns once it serves requests.</summary>
    /// <param name="options">The flags.</param>
    /// <param name="dials">The connections between the cluster's members; null if the member does not listen to others.</param>
    /// <param name="leaseClock">The time by which leases expire and writes are timed; null for the system's.</param>
    /// <param name="logging">Creates its loggers.</param>
    /// <param name="cancellation">Cancels the start.</param>
    /// <exception cref="IOException">A port is in use.</exception>
    public static async Task<RunningMember> StartAsync(
        ServerOptions options, PeerConnectionRegistry? dials, TimeProvider? leaseClock, ILoggerFactory logging, CancellationToken cancellation)
    {
        bool hasPeers = dials is not null;
        var faults = new MemberFaults(dials);
        options = options with { Faults = faults };
        ListenCheck.EnsureFree(hasPeers ? [.. options.ListenClientUrls, .. options.ListenPeerUrls] : options.ListenClientUrls);
        ILogger log = logging.CreateLogger("Etcd.Server.EtcdMember");
        var ports = new MemberPorts(options, logging, log) { IsEmbedded = true, HasPeerPort = hasPeers, LeaseClock = leaseClock };
        var member = new RunningMember(ports, faults);
        try
        {
            await Task.WhenAny(ports.Started, member._running).Unwrap().WaitAsync(cancellation).ConfigureAwait(false);
            if (!ports.Started.IsCompleted)
                throw new InvalidOperationException("The member was removed from its cluster, or its data does not fit it. See its log.");

            await member.Member.Started.WaitAsync(cancellation).ConfigureAwait(false);
            return member;
        }
        catch
        {
            await member.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>
    /// Stops the member without handing over its leadership. A paused member sends nothing more, like a killed process. Releases
    /// the data directory and the ports even if a step fails.
    /// </summary>
    public async ValueTask DisposeAsync()
    {
        try
        {
            if (Faults.IsPaused && Member.Failure is null)
            {
                Member.BeginStop();
                Member.EndRequests();
                await _ports.AbortAsync().ConfigureAwait(false);
            }
        }
        finally
        {
            await _stop.CancelAsync().ConfigureAwait(false);
            await _running.ConfigureAwait(false);
            _stop.Dispose();
        }
    }
}
