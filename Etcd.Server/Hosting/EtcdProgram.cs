using System.Collections;
using System.Globalization;
using System.Runtime.InteropServices;
using Etcd.Server.Diagnostics;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io.Os;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.OfflineRestore;
using Etcd.Server.Tls;
using Etcd.Server.Tls.Trust;
using Microsoft.Extensions.Hosting.Systemd;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting;

/// <summary>
/// The server as a program. Exit codes: 0 after a clean stop, --help or --version; 1 if the member cannot start, fails later, or has conflicting
/// settings; 2 for a flag that cannot be parsed. SIGTERM and SIGINT stop it cleanly; a second one ends it at once.
/// </summary>
internal static class EtcdProgram
{
    /// <summary>Runs until stopped. Returns the exit code.</summary>
    public static async Task<int> RunAsync(string[] arguments)
    {
        if (RestoreCommand.Matches(arguments))
            return Restore(arguments);

        if (arguments is ["probe", .. var url])
            return await ProbeCommand.RunAsync(url, Console.Out);

        if (arguments is ["recover", .. var flags])
            return await RecoverCommand.RunAsync(flags, EnvironmentVariables());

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
            Console.WriteLine($"Release: {Release.Text}");
            return 0;
        }

        if (parsed.Options.MemoryLimitBytes > 0)
            ProcessHeap.Limit(parsed.Options.MemoryLimitBytes);

        LargeArrayAllocator.Current = new HeapGuard(ProcessHeap.Budget.HeapBytes);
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

        string[] commandLine = [Environment.GetCommandLineArgs()[0], .. ServerFlags.Flags.Redact(arguments)];
        parsed = parsed with { Options = parsed.Options with { CommandLine = commandLine } };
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
        // Log lines show the category as their caller, so it must stay the same when the member's type is renamed.
        ILogger log = logging.CreateLogger("Etcd.Server.EtcdMember");
        foreach (string warning in parsed.Warnings)
            HostingLogMessages.FlagWarning(log, warning);

        foreach (string warning in DeprecatedFlags.Warnings(parsed.Set))
            HostingLogMessages.FlagDeprecated(log, warning);

        if (options.WithoutEffect.Count > 0)
            HostingLogMessages.WithoutEffect(log, options.WithoutEffect);

        try
        {
            return await ServeAsync(AdvertisedHost.Provide(options, parsed.Set, AdvertisedHost.Detect, log), logging, log);
        }
        catch (Exception e) when (e is IOException or ClusterStartException or FormatException or NotSupportedException
            or System.Security.Cryptography.CryptographicException or UnauthorizedAccessException or InsufficientMemoryException)
        {
            // Errors that an operator can cause and fix: a port in use, or a data directory that is corrupt, locked or not ours.
            HostingLogMessages.FailedToStart(log, e);
            return 1;
        }
    }

    private static async Task<int> ServeAsync(ServerOptions options, ILoggerFactory logging, ILogger log)
    {
        HostingLogMessages.Starting(log, EffectiveSettings.Of(options, EtcdVersion.Server));
        FileDescriptorLimit.EnsureEnough(options);
        // Find a port that is in use before writing anything.
        if (!options.SocketReusePort)
            ListenCheck.EnsureFree([.. options.ListenPeerUrls, .. options.ListenClientUrls, .. options.ListenClientHttpUrls, .. options.ListenMetricsUrls]);

        options = SelfSignedCertificates.Provide(options, TimeProvider.System, log) with { TlsFiles = new TlsFiles(log) };
        var stop = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        using var signals = new StopSignals(signal =>
        {
            if (!stop.Task.IsCompleted)
                HostingLogMessages.SignalReceived(log, signal);

            return stop.TrySetResult();
        });
        using var stopping = new CancellationTokenSource();
        var ports = new MemberPorts(options, logging, log);
        CancellationToken token = stopping.Token;
        Task<int> running = Task.Run(() => ports.RunAsync(token));
        await Task.WhenAny(running, stop.Task);
        SystemdNotify.Notify(ServiceState.Stopping, log);
        await stopping.CancelAsync();
        // Opening or recovering a large directory takes long. Exiting meanwhile is as safe as a kill: the next start begins again.
        await running.WaitAtMostAsync(TimeSpan.FromMilliseconds(500), TimeProvider.System, CancellationToken.None);
        return running.IsCompleted || ports.Status?.Member is not null ? await running : 0;
    }

    private static Dictionary<string, string> EnvironmentVariables() => Environment.GetEnvironmentVariables()
        .Cast<DictionaryEntry>()
        .ToDictionary(e => (string)e.Key, e => Convert.ToString(e.Value, CultureInfo.InvariantCulture) ?? "", StringComparer.Ordinal);
}
