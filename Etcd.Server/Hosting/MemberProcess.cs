using Etcd.Server.Api.Metrics;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Hosting.Listeners;
using Etcd.Server.Io.Os;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Lifecycle.History;
using Etcd.Server.Peers.Http;
using Etcd.Server.Raft;
using Etcd.Server.Tls;
using Etcd.Server.Wal;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting.Systemd;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting;

/// <summary>
/// Runs a member until it stops. Under --auto-bootstrap the process outlives it: it stays idle, starts the member again without data, or recovers
/// the cluster, because an orchestrator would only restart a process that exits.
/// </summary>
/// <param name="options">The flags.</param>
/// <param name="signal">Completes at a stop signal.</param>
/// <param name="logging">Creates the loggers.</param>
/// <param name="log">The member's log.</param>
internal sealed class MemberProcess(ServerOptions options, Task signal, ILoggerFactory logging, ILogger log)
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromMilliseconds(500);

    // Requests that are still pending after this wait for something remote: a quorum, or a leader that may never come.
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromMilliseconds(300);

    private readonly RecoveryEndpoint _recovery = new(options, OsFileSystem.Instance, log);

    /// <summary>Returns the exit code.</summary>
    public async Task<int> RunAsync()
    {
        while (!signal.IsCompleted)
        {
            new RecoveredFolder(options, OsFileSystem.Instance).Complete(log);
            Task<RecoveryOrder> ordered = _recovery.Restart();
            if (await RunOnceAsync(Task.WhenAny(signal, ordered)) is { } exitCode)
                return exitCode;

            // No port is open, so no order can come now. A signal ends a recovery at once, which is the same to the folder as a kill.
            if (!signal.IsCompleted && ordered.IsCompleted)
                await ServeIdleAsync(Task.WhenAny(signal, _recovery.RunAsync(await ordered, CancellationToken.None)).Unwrap(), MemberState.Recovering);
        }

        return 0;
    }

    /// <summary>Runs the member, and stays idle if it must. Returns null if it may start again.</summary>
    private async Task<int?> RunOnceAsync(Task stop)
    {
        using var resetting = new CancellationTokenSource();
        Task<bool> reset;
        MemberState state = MemberState.Removed;
        try
        {
            (int exitCode, RemovedMember? removed) = await RunMemberAsync(stop);
            if (removed is null)
                return exitCode == 0 && stop.IsCompleted ? null : exitCode;

            _recovery.ShowIdle(MemberCondition.Removed);
            reset = removed.TryResetAsync(options, OsFileSystem.Instance, log, resetting.Token);
        }
        catch (WrongHistoryException proof)
        {
            HistoryLog.Withdrawn(log, options.EffectiveDataDir, proof.Message);
            if (!options.AutoBootstrap)
                return 1;

            _recovery.ShowIdle(proof.Fault == HistoryFault.RolledBack ? MemberCondition.RolledBack : MemberCondition.Diverged);
            state = proof.Fault == HistoryFault.RolledBack ? MemberState.RolledBack : MemberState.Diverged;
            reset = TryResetAsync(proof.Fault, resetting.Token);
        }

        await ServeIdleAsync(WaitToReturnAsync(reset, stop), state);
        await resetting.CancelAsync();
        await ((Task)reset).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return null;
    }

    /// <summary>Diverged data may be the newest copy, so only an operator gives it up.</summary>
    private async Task<bool> TryResetAsync(HistoryFault fault, CancellationToken cancellation)
    {
        if (fault == HistoryFault.RolledBack)
            await RolledBackMember.ResetAsync(options, OsFileSystem.Instance, log, cancellation);

        return fault == HistoryFault.RolledBack;
    }

    /// <summary>Completes once an idle member can start without data, or must stop.</summary>
    private static async Task WaitToReturnAsync(Task<bool> reset, Task stop)
    {
        if (await Task.WhenAny(stop, reset) != reset || !await reset)
            await stop;
    }

    private PeerPort NewPeerPort() => new(options, logging, options.AutoBootstrap ? _recovery.ServeAsync : null);

    private async Task ServeIdleAsync(Task until, MemberState state)
    {
        await using PeerPort peers = NewPeerPort();
        await peers.OpenForRecoveryAsync();
        await ServeWaitingAsync(until, state);
        await StopAsync(peers.StopAsync);
    }

    /// <summary>Runs a member until it stops. Also returns its identity if it was removed under --auto-bootstrap.</summary>
    /// <exception cref="WrongHistoryException">It has stopped, or not started, because of its data.</exception>
    private async Task<(int ExitCode, RemovedMember? Removed)> RunMemberAsync(Task stop)
    {
        // This can take long: other members may be down, and an etcd folder to migrate may be large. Stopping now is the same to the folder as a
        // kill: the next start begins again.
        await using PeerPort peers = NewPeerPort();
        using var abandon = new CancellationTokenSource();
        CancellationToken abandoned = abandon.Token;
        Task<EtcdMember> opening = Task.Run(() => OpenAsync(peers, abandoned));
        Task<Task> waited = Task.WhenAny(opening, stop);
        if (await Task.WhenAny(waited, WaitsLongAsync(peers, options.WaitClusterReadyTimeout)) != waited)
            await ServeWaitingAsync(waited, MemberState.Waiting);

        if (await waited == stop)
        {
            if (!signal.IsCompleted)
                await AbandonAsync(opening, abandon, peers);

            return (0, null);
        }

        await using EtcdMember member = await opening;
        await using WebApplication clients = ClientServer.Build(options, member, logging);
        await using WebApplication? metrics = ClientServer.BuildForMetrics(options, member, logging);
        await clients.StartAsync();
        // Other members' connections are refused until this member knows them.
        member.Start();
        _recovery.ShowRunning(member.ReportAsync);
        await peers.ServeAsync((PeerTransport)member.Peers, member.PeerServices);
        if (metrics is not null)
        {
            await metrics.StartAsync();
            foreach (EtcdEndpoint endpoint in metrics.Services.GetRequiredService<IBoundEndpoints>().Endpoints)
                HostingLog.ServingMetrics(log, endpoint.ToString());
        }

        await Task.WhenAny(member.Serving, member.Failed, member.Removed, stop);
        IDisposable? freeing = null;
        if (member.Serving.IsCompletedSuccessfully)
        {
            LogAddresses(clients, peers);
            ServiceManager.Notify(ServiceState.Ready, log);
            freeing = IdleMemory.OfProcess.Start(TimeSpan.FromMilliseconds(options.ElectionMilliseconds), TimeProvider.System);
        }

        Task ended = await Task.WhenAny(member.Failed, StartFailure(member.Started), member.Removed, stop);
        freeing?.Dispose();
        if (ended == member.Removed)
        {
            HostingLog.ServerError(log, EtcdMember.RemovedText);
            if (!options.AutoBootstrap)
                HostingLog.DataMustBeRemoved(log);
        }
        else if (ended != stop)
        {
            // If the log failed, the start fails with "server stopped". The operator needs the log's own error.
            Exception cause = (member.Failed.Exception ?? ended.Exception!).GetBaseException();
            if (cause is ClusterStartException)
                HostingLog.FailedToStart(log, cause);
            else if (cause is not WrongHistoryException)
                HostingLog.MemberFailed(log, cause);
        }

        RemovedMember? removed = ended == member.Removed && options.AutoBootstrap ? new(member.MemberId, member.ClusterId) : null;
        var proof = member.Failed.Exception?.GetBaseException() as WrongHistoryException;
        if (ended == stop ? signal.IsCompleted : removed is null && (proof is null || !options.AutoBootstrap))
            ServiceManager.Notify(ServiceState.Stopping, log);

        member.BeginStop();
        // New calls are refused from here on. Pending ones may need the new leader.
        Task closing = StopAsync(clients.StopAsync);
        if (ended == stop)
            await member.HandOverAsync();

        await Task.WhenAny(closing, Task.Delay(AnswerTimeout));
        member.EndRequests();
        await closing;
        if (metrics is not null)
            await StopAsync(metrics.StopAsync);

        await member.DisposeAsync();
        // The peer streams are closed by now, so this has nothing to wait for.
        await StopAsync(peers.StopAsync);
        if (proof is not null)
            throw proof;

        if (ended != stop && ended != member.Removed)
            return (1, null);

        if (member.Failed.IsFaulted)
        {
            // The member failed while stopping: pending writes were not acknowledged, and the operator must know.
            HostingLog.MemberFailed(log, member.Failed.Exception.GetBaseException());
            return (1, null);
        }

        HostingLog.Closed(log, options.Name, options.EffectiveDataDir);
        return (0, removed);
    }

    /// <summary>Releases the data directory and the peer port for a recovery.</summary>
    private static async Task AbandonAsync(Task<EtcdMember> opening, CancellationTokenSource abandon, PeerPort peers)
    {
        await abandon.CancelAsync();
        await ((Task)opening).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (opening.IsCompletedSuccessfully)
            await (await opening).DisposeAsync();

        await StopAsync(peers.StopAsync);
    }

    private async Task<EtcdMember> OpenAsync(PeerPort peers, CancellationToken cancellation)
    {
        ServerOptions named = PeerTls.NamePeers(options, OsFileSystem.Instance);
        ArchiveGuard? guard = options.Archive.Name.Length > 0 ? new(options, OsFileSystem.Instance, _recovery, cancellation) : null;
        // A member that replays a long log must not look dead to an operator who recovers the cluster.
        if (options.AutoBootstrap && WriteAheadLog.Exists(OsFileSystem.Instance, options.EffectiveWalDir))
            await peers.OpenForRecoveryAsync();

        ClusterBootstrap bootstrap = await ClusterBootstrap.FindAsync(named, OsFileSystem.Instance, peers, log, cancellation, guard);
        EtcdMember member = MemberThreads.Open(named, OsFileSystem.Instance, TimeProvider.System, log, bootstrap);
        try
        {
            await member.RequireOriginalAsync(cancellation);
            return member;
        }
        catch
        {
            await member.DisposeAsync();
            throw;
        }
    }

    /// <summary>Completes if a member without data has asked the others for some time.</summary>
    private static async Task WaitsLongAsync(PeerPort peers, TimeSpan patience)
    {
        await peers.Asking;
        await Task.Delay(patience);
    }

    /// <summary>
    /// To clients and systemd, a new member that waits for the others has started, as one without a quorum has. Otherwise nobody could start the members
    /// of a new cluster one after the other.
    /// </summary>
    private async Task ServeWaitingAsync(Task waited, MemberState state)
    {
        await using WebApplication server = WaitingServer.Build(options, logging, state);
        await server.StartAsync();
        ServiceManager.Notify(ServiceState.Ready, log);
        await waited;
        await StopAsync(server.StopAsync);
    }

    private static async Task StopAsync(Func<CancellationToken, Task> stop)
    {
        using var limit = new CancellationTokenSource(StopTimeout);
        await stop(limit.Token);
    }

    /// <summary>Completes only if the start fails. A member that has started ends in other ways.</summary>
    private static async Task StartFailure(Task started)
    {
        await started;
        await Task.Delay(Timeout.Infinite);
    }

    private void LogAddresses(WebApplication clients, PeerPort peers)
    {
        foreach (EtcdEndpoint endpoint in clients.Services.GetRequiredService<IBoundEndpoints>().Endpoints)
        {
            string traffic = options.ListenClientHttpUrls.Count == 0 ? "grpc+http"
                : options.ListenClientHttpUrls.Any(u => u.Text == endpoint.ToString()) ? "http" : "grpc";
            if (endpoint.IsTls)
            {
                HostingLog.ServingSecurely(log, traffic, endpoint.ToString());
            }
            else
            {
                HostingLog.ServingInsecurely(log, traffic, endpoint.ToString());
            }
        }

        foreach (EtcdEndpoint endpoint in peers.Services.GetRequiredService<IBoundEndpoints>().Endpoints)
            HostingLog.ServingPeers(log, endpoint.ToString());
    }
}
