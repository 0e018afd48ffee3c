using Etcd.Client;
using Etcd.Server.Diagnostics;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Primitives;
using Etcd.Testing.Faults;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Etcd.Testing;

/// <summary>
/// A real etcd server for tests: a single member inside the test process, with its own port and data. Several can run at the same time. For speed, it
/// does not sync to disk, so a crash of the machine would lose data.
/// </summary>
/// <example>
/// <code>
/// await using EtcdTestServer etcd = await EtcdTestServer.StartAsync();
/// await using EtcdClient client = etcd.CreateClient();
/// await client.Kv.PutAsync("greeting", "hello");
/// </code>
/// </example>
public sealed class EtcdTestServer : IAsyncDisposable
{
    // The lowest cost: a test needs no protection against guessing, and signs in often.
    private const int PasswordCost = 4;

    // Half of etcd's defaults, so that a cluster without a leader has another one sooner.
    private const int HeartbeatMilliseconds = 50;
    private const int ElectionMilliseconds = 500;

    private readonly EtcdTestServerOptions _options;
    private readonly ClusterMembership? _membership;
    private readonly ILoggerFactory _logging;
    private readonly string _directory;
    private readonly string _token = Guid.NewGuid().ToString("N");
    private readonly TestCertificates? _certificates;
    private readonly SemaphoreSlim _gate = new(1);
    private RunningMember? _running;
    private bool _disposed;

    internal EtcdTestServer(EtcdTestServerOptions options, TestCertificates? certificates = null, ClusterMembership? membership = null)
    {
        _options = options;
        _membership = membership;
        _directory = options.DataDirectory ?? Directory.CreateTempSubdirectory("etcd-test-").FullName;
        _certificates = certificates ?? CreateCertificates(options, _directory);
        _logging = CreateLogging(options);
        Cluster = [this];
        (options.TimeProvider as EtcdTestClock)?.Servers.Add(this);
    }

    /// <summary>The port for clients. It stays the same for the server's lifetime.</summary>
    public int Port { get; private set; }

    /// <summary>The URL for clients.</summary>
    public string Url => $"{(_certificates is null ? "http" : "https")}://127.0.0.1:{Port}";

    /// <summary>
    /// The connection string for <see cref="EtcdClient"/> and for everything that is configured with one. It is the URL, unless the options ask for
    /// TLS or users: then it also names the certificates, and signs in as root.
    /// </summary>
    public string ConnectionString => Access.ConnectionString;

    /// <summary>Whether the server is running.</summary>
    public bool IsRunning => _running is not null;

    /// <summary>The member, while the server runs and is neither paused nor partitioned.</summary>
    internal Server.ServerMember? ReachableMember => _running is { Faults.ReachesPeers: true } running ? running.Member : null;

    /// <summary>All members, including this one.</summary>
    internal EtcdTestServer[] Cluster { get; set; }

    internal bool HasQuorum => ReachableMember is not null && Cluster.Count(static member => member.ReachableMember is not null) > Cluster.Length / 2;

    private MemberFaults Faults => _running?.Faults ?? throw new InvalidOperationException("The server is not running.");

    private ClientAccess Access => new(_options, _certificates, [Url]);

    /// <summary>Starts a server and returns once it serves requests.</summary>
    public static async Task<EtcdTestServer> StartAsync(EtcdTestServerOptions? options = null, CancellationToken cancellationToken = default)
    {
        var server = new EtcdTestServer(options ?? new EtcdTestServerOptions());
        try
        {
            await server.BeginAsync(cancellationToken).ConfigureAwait(false);
            await server.Access.EnableUsersAsync(cancellationToken).ConfigureAwait(false);
            return server;
        }
        catch
        {
            await server.DisposeAsync().ConfigureAwait(false);
            throw;
        }
    }

    /// <summary>Creates a client for this server. The caller must dispose of it.</summary>
    public EtcdClient CreateClient() => new(CreateClientOptions());

    /// <summary>Creates the options of a client for this server, to be changed by the test.</summary>
    public EtcdClientOptions CreateClientOptions() => Access.CreateOptions();

    /// <summary>Adds a user who may use a range of keys, through a role of the same name. The server needs a root password.</summary>
    /// <param name="user">The user's name.</param>
    /// <param name="password">The password.</param>
    /// <param name="range">The keys.</param>
    /// <param name="permission">What the user may do with them. Everything by default.</param>
    /// <param name="cancellationToken">Cancels the calls.</param>
    /// <returns>A connection string for this user.</returns>
    /// <exception cref="InvalidOperationException"><see cref="EtcdTestServerOptions.RootPassword"/> is not set.</exception>
    /// <example>
    /// <code>
    /// await using EtcdTestServer etcd = await EtcdTestServer.StartAsync(new() { RootPassword = "secret" });
    /// string connectionString = await etcd.AddUserAsync("orders", "secret too", EtcdRange.Prefix("orders/"));
    /// </code>
    /// </example>
    public Task<string> AddUserAsync(
        string user,
        string password,
        EtcdRange range,
        EtcdPermissionType permission = EtcdPermissionType.ReadWrite,
        CancellationToken cancellationToken = default) => Access.AddUserAsync(user, password, range, permission, cancellationToken);

    /// <summary>Deletes all keys and revokes all leases, so that tests can share a server. The revision keeps increasing.</summary>
    public Task ResetAsync(CancellationToken cancellationToken = default) => Access.ResetAsync(cancellationToken);

    /// <summary>
    /// Stops the server, like an outage: connections break and the port is closed. Keys and leases are kept. Does nothing if the server is not
    /// running.
    /// </summary>
    public Task StopAsync() => ShutDownAsync(kill: false);

    /// <summary>
    /// Stops the server like a killed process. Unlike with <see cref="StopAsync"/>, calls in flight get no response. Keys and leases are
    /// kept. Does nothing if the server is not running.
    /// </summary>
    public Task KillAsync() => ShutDownAsync(kill: true);

    /// <summary>
    /// Makes the server hang like a suspended process: its ports and connections stay open, but it exchanges no data with clients or peers.
    /// Lasts until <see cref="Resume"/> or a restart.
    /// </summary>
    /// <exception cref="InvalidOperationException">The server is not running.</exception>
    public void Pause() => Faults.AllTraffic.Close();

    /// <summary>Ends a <see cref="Pause"/>, if any. The server then handles the requests that have arrived meanwhile.</summary>
    public void Resume() => _running?.Faults.AllTraffic.Open();

    /// <summary>
    /// Cuts this member off from all other members, like a network that drops packets. Clients still reach it. Lasts until
    /// <see cref="Heal"/> or a restart.
    /// </summary>
    /// <exception cref="InvalidOperationException">The server is not running, or has no peers.</exception>
    public void Partition()
    {
        if (_membership is not { PeerPorts.Count: > 1 })
            throw new InvalidOperationException($"The server has no peers. Start an {nameof(EtcdTestCluster)} with several members.");
        Faults.PeerTraffic.Close();
    }

    /// <summary>Ends a <see cref="Partition"/>, if any.</summary>
    public void Heal() => _running?.Faults.PeerTraffic.Open();

    /// <summary>Starts the server again after <see cref="StopAsync"/> or <see cref="KillAsync"/>, with the same port and data.</summary>
    /// <exception cref="InvalidOperationException">The server is running.</exception>
    public async Task RestartAsync(CancellationToken cancellationToken = default)
    {
        await _gate.WaitAsync(cancellationToken).ConfigureAwait(false);
        try
        {
            ObjectDisposedException.ThrowIf(_disposed, this);
            if (IsRunning)
                throw new InvalidOperationException("The server is running; stop it first.");
            await StartOnAsync(Port, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            _gate.Release();
        }
    }

    /// <summary>Stops the server and deletes its data, unless <see cref="EtcdTestServerOptions.DataDirectory"/> was set.</summary>
    public async ValueTask DisposeAsync()
    {
        await _gate.WaitAsync().ConfigureAwait(false);
        try
        {
            if (!_disposed)
                await EndAsync().ConfigureAwait(false);
        }
        finally
        {
            _gate.Release();
        }
    }

    /// <summary>Certificates in a folder of their own; null if the options ask for none.</summary>
    internal static TestCertificates? CreateCertificates(EtcdTestServerOptions options, string directory) =>
        options.UseTls || options.RequireClientCertificate ? new TestCertificates(Path.Combine(directory, "certificates")) : null;

    /// <summary>Starts the server on its port. Members of a cluster need each other for that.</summary>
    /// <exception cref="IOException">The port is in use.</exception>
    // The server continues on the synchronization context that it was started from. A test may block its context, so the server starts, and stops,
    // on the thread pool.
    internal Task StartOnAsync(int port, CancellationToken cancellation) => Task.Run(() => StartServerAsync(port, cancellation), cancellation);

    private async Task EndAsync()
    {
        _disposed = true;
        (_options.TimeProvider as EtcdTestClock)?.Servers.Remove(this);
        try
        {
            await StopCoreAsync().ConfigureAwait(false);
        }
        finally
        {
            _logging.Dispose();
            if (_options.DataDirectory is null && Directory.Exists(_directory))
                Directory.Delete(_directory, recursive: true);
        }
    }

    private async Task ShutDownAsync(bool kill)
    {
        await _gate.WaitAsync().ConfigureAwait(false);
        try
        {
            if (kill)
                _running?.Faults.AllTraffic.Close();
            await StopCoreAsync().ConfigureAwait(false);
        }
        finally
        {
            _gate.Release();
        }
    }

    private Task StopCoreAsync()
    {
        if (_running is not { } running)
            return Task.CompletedTask;

        _running = null;
        return Task.Run(() => running.DisposeAsync().AsTask());
    }

    private async Task BeginAsync(CancellationToken cancellation)
    {
        for (int attempt = 1; ; attempt++)
        {
            try
            {
                await StartOnAsync(_options.Port != 0 ? _options.Port : FreePorts.Any(), cancellation).ConfigureAwait(false);
                return;
            }
            catch (IOException) when (_options.Port == 0 && attempt < FreePorts.Attempts)
            {
            }
        }
    }

    private async Task StartServerAsync(int port, CancellationToken cancellation)
    {
        Port = port;
        _running = await RunningMember.StartAsync(
            CreateServerOptions(), _membership?.Dials, _options.TimeProvider, _logging, cancellation).ConfigureAwait(false);
    }

    private ServerOptions CreateServerOptions()
    {
        var url = EtcdUrl.Parse(Url);
        var options = new ServerOptions
        {
            DataDir = _directory,
            ListenClientUrls = [url],
            AdvertiseClientUrls = [url],
            // A different token per server gives each cluster its own id, so that clients can tell them apart.
            InitialClusterToken = _membership?.Token ?? _token,
            UnsafeNoFsync = true,
            BcryptCost = PasswordCost,
        };
        if (_certificates is { } certificates)
        {
            options = options with
            {
                CertFile = certificates.ServerFile,
                KeyFile = certificates.ServerKeyFile,
                ClientCertAuth = _options.RequireClientCertificate,
                TrustedCaFile = _options.RequireClientCertificate ? certificates.CaFile : "",
            };
        }

        return _membership is not { } membership ? options : options with
        {
            Name = membership.Name,
            InitialCluster = membership.InitialCluster,
            ListenPeerUrls = [EtcdUrl.Parse(membership.PeerUrl)],
            InitialAdvertisePeerUrls = [EtcdUrl.Parse(membership.PeerUrl)],
            HeartbeatMilliseconds = HeartbeatMilliseconds,
            ElectionMilliseconds = ElectionMilliseconds,
            RejoinAfterDataLoss = true,
        };
    }

    private static ILoggerFactory CreateLogging(EtcdTestServerOptions options) => LoggerFactory.Create(logging =>
    {
        logging.SetMinimumLevel(options.LogLevel);
        if (options.LogLevel == LogLevel.None)
            return;

        // The factory disposes only of providers that it has created. Ours needs that to flush its lines and end its thread.
        if (options.LoggerProvider is { } given)
            logging.AddProvider(given);
        else
            logging.Services.AddSingleton<ILoggerProvider>(_ => new ZapLoggerProvider(["stderr"], LogFormat.Json, TimeProvider.System));
    });
}
