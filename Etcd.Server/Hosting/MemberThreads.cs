using Etcd.Server.DataDirectory.TakeOver;
using Etcd.Server.Diagnostics;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io;
using Etcd.Server.Lifecycle.Bootstrap;
using Etcd.Server.Node;
using Etcd.Server.Peers;
using Etcd.Server.Peers.Http;
using Etcd.Server.Primitives;
using Etcd.Server.Tls;
using Microsoft.Extensions.Hosting.Systemd;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting;

/// <summary>
/// Runs a member in this process: one thread for each <see cref="MemberStep"/>, one for ticks, and HTTP to the other members.
/// </summary>
internal sealed class MemberThreads : IMemberHost
{
    private static readonly MemberStep[] Steps = Enum.GetValues<MemberStep>();
    private static readonly TimeSpan DirectoryCheckInterval = TimeSpan.FromSeconds(1);

    private readonly Func<PeerIdentity, Action, IPeerConnections> _connect;
    private readonly WorkerThread[] _threads;
    private ServerMember? _member;
    private IAsyncDisposable? _ticker;
    private TimeSpan _sinceDirectoryCheck;

    /// <summary>Nothing runs before <see cref="Start"/>.</summary>
    public MemberThreads(IFileSystem files, TimeProvider clock, ILogger log, Func<PeerIdentity, Action, IPeerConnections> connect)
    {
        _connect = connect;
        Files = files;
        Clock = clock;
        Log = log;
        _threads = Array.ConvertAll(Steps, step => new WorkerThread($"etcd-{step.ToString().ToLowerInvariant()}", () => _member!.Run(step))
        {
            IsBackgroundWork = step == MemberStep.Archive,
        });
    }

    /// <inheritdoc/>
    public IFileSystem Files { get; }

    /// <inheritdoc/>
    public TimeProvider Clock { get; }

    /// <inheritdoc/>
    public ILogger Log { get; }

    /// <inheritdoc/>
    public ICompletionScheduler CompletionScheduler { get; } = new ThreadPoolCompletions();

    private IFaultInjector? Faults { get; init; }

    /// <summary>Opens a member's data directory and builds the member. Nothing runs before <see cref="ServerMember.Start"/>.</summary>
    /// <param name="options">The flags.</param>
    /// <param name="files">The file system.</param>
    /// <param name="clock">The clock.</param>
    /// <param name="log">The member's logger.</param>
    /// <param name="bootstrap">How the member begins if it has no data; null to follow the flags without asking other members.</param>
    /// <param name="leaseClock">The clock by which leases expire and writes are timed; null for <paramref name="clock"/>.</param>
    /// <exception cref="Wal.WalException">The write-ahead log is corrupt, or in use by another process.</exception>
    /// <exception cref="ClusterStartException">The flags conflict.</exception>
    public static ServerMember Open(
        ServerOptions options,
        IFileSystem files,
        TimeProvider clock,
        ILogger log,
        ClusterBootstrap? bootstrap = null,
        TimeProvider? leaseClock = null)
    {
        var settings = new MemberSettings(options);
        AnnounceTakeOver(files, settings.Folders.Snapshots, log);
        settings = settings with
        {
            Leases = leaseClock is null ? settings.Leases : settings.Leases with { Clock = leaseClock },
            Watches = settings.Watches with
            {
                ThreadPreemptions = ContextSwitchCounters.Preemptions,
                RunNotifications = static work => ThreadPool.UnsafeQueueUserWorkItem(work, preferLocal: false),
            },
        };
        var host = new MemberThreads(
            files, clock, log, (self, removed) => new PeerTransport(TransportOptions(options, settings, self, removed), files, clock, log))
        {
            Faults = options.Faults,
        };
        AuditOutput? audit = options.AuditLog.Length == 0 ? null : new(LogOutput.Open(options.AuditLog, options.AuditLogRotation, clock), clock, log);
        try
        {
            return new ServerMember(settings, host, bootstrap ?? ClusterBootstrap.New(options)) { AuditOutput = audit };
        }
        catch
        {
            audit?.Dispose();
            throw;
        }
    }

    /// <inheritdoc/>
    public IPeerConnections Connect(PeerIdentity self, Action removed) => _connect(self, removed);

    /// <inheritdoc/>
    public void Start(ServerMember member)
    {
        _member = member;
        // Start the log thread last: the first entries that are applied are the members, and every thread must be running by then.
        foreach (MemberStep step in Enumerable.Reverse(Steps).Where(s => s != MemberStep.Archive || member.ArchiveWriter is not null))
            _threads[(int)step].Start();

        _ticker = Ticker.Start("etcd-tick", () => Tick(member), member.TickInterval, Clock);
    }

    /// <inheritdoc/>
    public void Wake(MemberStep step) => _threads[(int)step].Wake();

    /// <inheritdoc/>
    public void RunLong(Action work) => _ = LongRunningWork.RunAsync(work, CancellationToken.None);

    /// <inheritdoc/>
    public async ValueTask StopAsync()
    {
        if (_ticker is not null)
            await _ticker.DisposeAsync();

        foreach (WorkerThread thread in _threads)
        {
            // A dead mount can block the archive's thread forever. The member waits for it separately, with a timeout.
            if (thread == _threads[(int)MemberStep.Archive] && _member?.ArchiveWriter is not null)
                RunLong(thread.Dispose);
            else
                thread.Dispose();
        }
    }

    private static PeerTransportOptions TransportOptions(ServerOptions options, MemberSettings settings, PeerIdentity self, Action removed) => new()
    {
        Identity = self,
        QueueBytes = Math.Min(settings.Memory.QueueBytes, Limits.PeerStreamBytesMax),
        SnapshotFolder = settings.Folders.Snapshots,
        DialTimeout = TimeSpan.FromMilliseconds(1000 + options.ElectionMilliseconds),
        ReadTimeout = options.RaftReadTimeout,
        WriteTimeout = options.RaftWriteTimeout,
        // An operator who raises the write timeout expects stalls of that length.
        StuckTimeout = options.RaftWriteTimeout.TotalMilliseconds > Limits.PeerStreamTimeoutMilliseconds
            ? options.RaftWriteTimeout
            : 1.5 * options.SafeTimeout,
        LocalAddress = options.LocalAddress,
        Tls = PeerTls.ForClient(options),
        OnRemoved = removed,
        OnDialed = options.Faults is { } faults ? faults.OnDialed : null,
    };

    /// <summary>Migration can take long without any sign of life, and systemd would abort the start after its usual timeout.</summary>
    private static void AnnounceTakeOver(IFileSystem files, string folder, ILogger log)
    {
        var database = new EtcdDatabaseFile(files, folder, syncs: false);
        if (!database.IsEtcdDatabase)
            return;

        using Stream content = database.Open();
        MemberLogMessages.ReadingEtcds(log, database.FilePath, content.Length);
        // One second per megabyte is ample.
        SystemdNotify.Notify(new ServiceState($"EXTEND_TIMEOUT_USEC={90_000_000 + content.Length}"), log);
    }

    private void Tick(ServerMember member)
    {
        if (Faults is { IsPaused: true })
            return;

        member.Tick();
        if ((_sinceDirectoryCheck += member.TickInterval) >= DirectoryCheckInterval)
        {
            _sinceDirectoryCheck = TimeSpan.Zero;
            member.Node.CheckDirectory();
        }
    }
}
