using System.Collections;
using System.Globalization;
using System.Runtime.InteropServices;
using Etcd.Server.Diagnostics;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Hosting.Listeners;
using Etcd.Server.Io.Os;
using Etcd.Server.Membership.Bootstrap;
using Etcd.Server.Membership.History;
using Etcd.Server.Peers.Http;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots.Restore;
using Etcd.Server.Tls;
using Etcd.Server.Tls.Trust;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting.Systemd;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting;

/// <summary>
/// The server as a program. Exit codes: 0 after a clean stop, --help or --version; 1 if the member cannot start, fails later, or has conflicting
/// settings; 2 for a flag that cannot be parsed. SIGTERM and SIGINT stop it cleanly; a second one ends it at once.
/// </summary>
internal static class EtcdProgram
{
    private static readonly TimeSpan StopTimeout = TimeSpan.FromMilliseconds(500);

    // Requests that are still pending after this wait for something remote: a quorum, or a leader that may never come.
    private static readonly TimeSpan AnswerTimeout = TimeSpan.FromMilliseconds(300);

    /// <summary>Runs until stopped. Returns the exit code.</summary>
    public static async Task<int> RunAsync(string[] arguments)
    {
        if (RestoreCommand.Matches(arguments))
            return Restore(arguments);

        if (arguments is ["probe", .. var url])
            return await ProbeCommand.RunAsync(url, Console.Out);

        StopSignals.StopIgnoringInterrupt();
        if (arguments.Any(a => a is "--help" or "-help" or "-h" or "--h"))
        {
            Console.Write(ServerFlags.Help());
            return 0;
        }

        FlagSet<ServerOptions>.Result parsed;
        try
        {
            parsed = ServerFlags.Parse(arguments, EnvironmentVariables());
        }
        catch (FlagException e)
        {
            await Console.Error.WriteLineAsync($"error verifying flags, {e.Message}. See '{ProgramName.Server} --help'.");
            return e.ExitCode;
        }

        if (parsed.Options.ShowsVersion)
        {
            Console.WriteLine($"etcd Version: {EtcdVersion.Server}");
            Console.WriteLine($"Server: Etcd.Server for .NET {Environment.Version}");
            Console.WriteLine($"OS/Arch: {RuntimeInformation.RuntimeIdentifier}");
            return 0;
        }

        if (parsed.Options.MemoryLimitBytes > 0)
            ProcessHeap.Limit(parsed.Options.MemoryLimitBytes);

        Heap.Current = new HeapGuard(ProcessHeap.Budget.HeapBytes);
        if (SystemRootUse.CanSkip(parsed.Options, EnvironmentVariables()))
            SystemRoots.Skip();

        ZapLoggerProvider provider;
        try
        {
            ServerOptions options = parsed.Options;
            provider = new ZapLoggerProvider(
                options.LogOutputs, options.LogFormat, TimeProvider.System, options.EnableLogRotation ? options.LogRotation : null);
        }
        catch (IOException e)
        {
            await Console.Error.WriteLineAsync(e.Message);
            return 1;
        }

        CrashHandler.Install(provider);
        // After an exception the crash handler still needs the provider, and disposes of it.
        int exitCode = await RunAsync(parsed, provider);
        provider.Dispose();
        return exitCode;
    }

    private static int Restore(string[] arguments)
    {
        var defaults = new ServerOptions();
        using var provider = new ZapLoggerProvider(defaults.LogOutputs, defaults.LogFormat, TimeProvider.System);
        using ILoggerFactory logging = LoggerFactory.Create(b => b.AddProvider(provider));
        return RestoreCommand.Run(arguments, OsFileSystem.Instance, logging.CreateLogger("Etcd.Server.Hosting.Restore"));
    }

    private static async Task<int> RunAsync(FlagSet<ServerOptions>.Result parsed, ZapLoggerProvider provider)
    {
        ServerOptions options = parsed.Options;
        using ILoggerFactory logging = LoggerFactory.Create(b => b
            .AddProvider(provider)
            .AddServerTelemetry()
            .SetMinimumLevel(options.LogLevel)
            .AddFilter("Microsoft", options.LogLevel == LogLevel.Debug ? LogLevel.Debug : LogLevel.Error)
            // gRPC logs every error that a client gets at Information, with a stack trace.
            .AddFilter("Grpc", options.LogLevel == LogLevel.Debug ? LogLevel.Debug : LogLevel.Error)
            // If any level is enabled here, ASP.NET creates an activity and a scope per request, though it logs nothing above Debug.
            .AddFilter("Microsoft.AspNetCore.Hosting.Diagnostics", options.LogLevel == LogLevel.Debug ? LogLevel.Debug : LogLevel.None)
            // The host would log a failed start a second time.
            .AddFilter("Microsoft.Extensions.Hosting", LogLevel.None));
        ILogger log = logging.CreateLogger("Etcd.Server.EtcdMember");
        foreach (string warning in parsed.Warnings)
            HostingLog.FlagWarning(log, warning);

        foreach (string warning in DeprecatedFlags.Warnings(parsed.Set))
            HostingLog.FlagDeprecated(log, warning);

        if (options.WithoutEffect.Count > 0)
            HostingLog.WithoutEffect(log, options.WithoutEffect);

        try
        {
            return await ServeAsync(AdvertisedHost.Provide(options, parsed.Set, AdvertisedHost.Detect, log), logging, log);
        }
        catch (Exception e) when (e is IOException or ClusterStartException or FormatException or NotSupportedException
            or System.Security.Cryptography.CryptographicException or UnauthorizedAccessException or InsufficientMemoryException)
        {
            // Errors that an operator can cause and fix: a port in use, or a folder that is damaged, locked or foreign.
            HostingLog.FailedToStart(log, e);
            return 1;
        }
    }

    private static async Task<int> ServeAsync(ServerOptions options, ILoggerFactory logging, ILogger log)
    {
        HostingLog.Starting(log, EffectiveSettings.Of(options, EtcdVersion.Server));
        FileLimit.EnsureEnough(options);
        // Find a port that is in use before writing anything.
        if (!options.SocketReusePort)
            ListenCheck.EnsureFree([.. options.ListenPeerUrls, .. options.ListenClientUrls, .. options.ListenClientHttpUrls, .. options.ListenMetricsUrls]);

        options = SelfSigned.Provide(options, TimeProvider.System, log) with { TlsFiles = new TlsFiles(log) };
        var stop = new TaskCompletionSource<string>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var signals = new StopSignals(stop.TrySetResult);
        while (true)
        {
            Task<bool> reset;
            HistoryFault? fault = null;
            try
            {
                (int exitCode, RemovedMember? removed) = await RunMemberAsync(options, stop.Task, logging, log);
                if (removed is null)
                    return exitCode;

                reset = removed.TryResetAsync(options, OsFileSystem.Instance, log, CancellationToken.None);
            }
            catch (WrongHistoryException proof)
            {
                HistoryLog.Withdrawn(log, options.EffectiveDataDir, proof.Message);
                if (!options.AutoBootstrap)
                    return 1;

                fault = proof.Fault;
                reset = TryResetAsync(proof.Fault, options, log);
            }

            // An orchestrator would restart a process that exits.
            Task<bool> returning = WaitToReturnAsync(reset, stop.Task, log);
            await ServeWaitingAsync(options, returning, logging, log, fault);
            if (!await returning)
                return 0;
        }
    }

    /// <summary>Diverged data may be the newest copy, so only an operator gives it up.</summary>
    private static async Task<bool> TryResetAsync(HistoryFault fault, ServerOptions options, ILogger log)
    {
        if (fault == HistoryFault.RolledBack)
            await RolledBackMember.ResetAsync(options, OsFileSystem.Instance, log, CancellationToken.None);

        return fault == HistoryFault.RolledBack;
    }

    /// <summary>Returns true once an idle member can start without data, or false at a stop signal.</summary>
    private static async Task<bool> WaitToReturnAsync(Task<bool> reset, Task<string> stop, ILogger log)
    {
        if (await Task.WhenAny(stop, reset) == reset && await reset)
            return true;

        HostingLog.SignalReceived(log, await stop);
        return false;
    }

    /// <summary>Runs a member until it stops. Also returns its identity if it was removed under --auto-bootstrap.</summary>
    /// <exception cref="WrongHistoryException">It has stopped, or not started, because of its data.</exception>
    private static async Task<(int ExitCode, RemovedMember? Removed)> RunMemberAsync(
        ServerOptions options, Task<string> stop, ILoggerFactory logging, ILogger log)
    {
        // This can take long: other members may be down, and an etcd folder to migrate may be large. Stopping now is the same to the folder as a
        // kill: the next start begins again.
        await using var peers = new PeerPort(options, logging);
        Task<EtcdMember> opening = Task.Run(() => OpenAsync(options, peers, log));
        Task<Task> waited = Task.WhenAny(opening, stop);
        if (await Task.WhenAny(waited, WaitsLongAsync(peers, options.WaitClusterReadyTimeout)) != waited)
            await ServeWaitingAsync(options, waited, logging, log);

        if (await waited == stop)
        {
            HostingLog.SignalReceived(log, await stop);
            return (0, null);
        }

        await using EtcdMember member = await opening;
        await using WebApplication clients = ClientServer.Build(options, member, logging);
        await using WebApplication? metrics = ClientServer.BuildForMetrics(options, member, logging);
        await clients.StartAsync();
        // Other members' connections are refused until this member knows them.
        member.Start();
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
            LogAddresses(log, options, clients, peers);
            ServiceManager.Notify(ServiceState.Ready, log);
            freeing = IdleMemory.OfProcess.Start(TimeSpan.FromMilliseconds(options.ElectionMilliseconds), TimeProvider.System);
        }

        Task ended = await Task.WhenAny(member.Failed, StartFailure(member.Started), member.Removed, stop);
        freeing?.Dispose();
        if (ended == stop)
        {
            HostingLog.SignalReceived(log, await stop);
        }
        else if (ended == member.Removed)
        {
            HostingLog.ServerError(log, EtcdMember.RemovedText);
            if (!options.AutoBootstrap)
                HostingLog.DataMustBeRemoved(log);
        }
        else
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
        if (removed is null && (proof is null || !options.AutoBootstrap))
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

    private static async Task<EtcdMember> OpenAsync(ServerOptions options, PeerPort peers, ILogger log)
    {
        options = PeerTls.NamePeers(options, OsFileSystem.Instance);
        ClusterBootstrap bootstrap = await ClusterBootstrap.FindAsync(options, OsFileSystem.Instance, peers, log, CancellationToken.None);
        EtcdMember member = MemberThreads.Open(options, OsFileSystem.Instance, TimeProvider.System, log, bootstrap);
        try
        {
            await member.RequireOriginalAsync(CancellationToken.None);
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
    private static async Task ServeWaitingAsync(ServerOptions options, Task waited, ILoggerFactory logging, ILogger log, HistoryFault? fault = null)
    {
        await using WebApplication server = WaitingServer.Build(options, logging, fault);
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

    private static void LogAddresses(ILogger log, ServerOptions options, WebApplication clients, PeerPort peers)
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

    private static Dictionary<string, string> EnvironmentVariables() => Environment.GetEnvironmentVariables()
        .Cast<DictionaryEntry>()
        .ToDictionary(e => (string)e.Key, e => Convert.ToString(e.Value, CultureInfo.InvariantCulture) ?? "", StringComparer.Ordinal);
}
