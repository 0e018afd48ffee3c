using System.Collections.ObjectModel;
using System.Net;
using System.Net.Security;
using System.Security.Authentication;
using Etcd.Server.Admission;
using Etcd.Server.Api.Http;
using Etcd.Server.Archive;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Compaction;
using Etcd.Server.Diagnostics;
using Etcd.Server.Primitives;
using Etcd.Server.Tls;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting.Flags;

/// <summary>The settings of a member. Defaults are etcd's.</summary>
internal sealed record ServerOptions
{
    /// <summary>The configuration file (--config-file); empty if the settings come from flags and the environment.</summary>
    public string ConfigFile { get; init; } = "";

    /// <summary>The member's name (--name).</summary>
    public string Name { get; init; } = "default";

    /// <summary>Whether to print the version and exit (--version).</summary>
    public bool ShowsVersion { get; init; }

    /// <summary>The data directory (--data-dir); if empty, the member's name plus ".etcd".</summary>
    public string DataDir { get; init; } = "";

    /// <summary>The directory for the write-ahead log (--wal-dir); if empty, inside the data directory.</summary>
    public string WalDir { get; init; } = "";

    /// <summary>URLs to listen on for clients (--listen-client-urls).</summary>
    public IReadOnlyList<EtcdUrl> ListenClientUrls { get; init; } = [EtcdUrl.Parse("http://localhost:2379")];

    /// <summary>URLs to listen on for HTTP only (--listen-client-http-urls); if empty, HTTP and gRPC share the client URLs.</summary>
    public IReadOnlyList<EtcdUrl> ListenClientHttpUrls { get; init; } = [];

    /// <summary>URLs to listen on for peers (--listen-peer-urls).</summary>
    public IReadOnlyList<EtcdUrl> ListenPeerUrls { get; init; } = [EtcdUrl.Parse("http://localhost:2380")];

    /// <summary>Client URLs to advertise to the cluster (--advertise-client-urls).</summary>
    public IReadOnlyList<EtcdUrl> AdvertiseClientUrls { get; init; } = [EtcdUrl.Parse("http://localhost:2379")];

    /// <summary>Peer URLs to advertise to the cluster (--initial-advertise-peer-urls).</summary>
    public IReadOnlyList<EtcdUrl> InitialAdvertisePeerUrls { get; init; } = [EtcdUrl.Parse("http://localhost:2380")];

    /// <summary>The initial members as name=url pairs (--initial-cluster); if empty, only this one.</summary>
    public string InitialCluster { get; init; } = "";

    /// <summary>Distinguishes clusters that have the same members (--initial-cluster-token).</summary>
    public string InitialClusterToken { get; init; } = "etcd-cluster";

    /// <summary>The DNS domain whose SRV records list the initial members (--discovery-srv); empty if not used.</summary>
    public string DiscoverySrv { get; init; } = "";

    /// <summary>The suffix of the service name in these records (--discovery-srv-name).</summary>
    public string DiscoverySrvName { get; init; } = "";

    /// <summary>How the initial members find each other through another etcd cluster (--discovery-endpoints and others).</summary>
    public DiscoveryOptions Discovery { get; init; } = new();

    /// <summary>What to do when discovery fails (--discovery-fallback).</summary>
    public string DiscoveryFallback { get; init; } = "exit";

    /// <summary>The URL of a v2 discovery service (--discovery of etcd 3.5); not supported.</summary>
    public string V2Discovery { get; init; } = "";

    /// <summary>Whether the v2 API was requested (--enable-v2 of etcd 3.5); not supported.</summary>
    public bool EnableV2 { get; init; }

    /// <summary>The key prefix for the v2 API (--experimental-enable-v2v3 of etcd 3.5); not supported.</summary>
    public string EnableV2OverV3 { get; init; } = "";

    /// <summary>Whether to run a v2 proxy (--proxy of etcd 3.5); not supported.</summary>
    public string Proxy { get; init; } = "off";

    /// <summary>Whether to start a new cluster or join an existing one (--initial-cluster-state).</summary>
    public InitialClusterState InitialClusterState { get; init; }

    /// <summary>Whether to shorten the first election timeout once other members are reachable (--initial-election-tick-advance).</summary>
    public bool InitialElectionTickAdvance { get; init; } = true;

    /// <summary>Whether a candidate checks first if it can win (--pre-vote).</summary>
    public bool PreVote { get; init; } = true;

    /// <summary>Whether to reject membership changes that could lose the quorum (--strict-reconfig-check).</summary>
    public bool StrictReconfigCheck { get; init; } = true;

    /// <summary>Maximum number of learners (--max-learners).</summary>
    public int MaxLearners { get; init; } = Limits.LearnersMax;

    /// <summary>Applied log entries to keep for slow members (--snapshot-catchup-entries).</summary>
    public int SnapshotCatchUpEntries { get; init; } = 5000;

    /// <summary>Applied log entries after which the state is saved to disk, so that older entries can be deleted (--snapshot-count).</summary>
    public long SnapshotCount { get; init; } = Limits.CheckpointEntries;

    /// <summary>Maximum number of write-ahead log segments to keep (--max-wals); 0 keeps all.</summary>
    public int MaxWals { get; init; } = Limits.WalsMax;

    /// <summary>How long to wait for the cluster before serving what this member can serve alone (--wait-cluster-ready-timeout).</summary>
    public TimeSpan WaitClusterReadyTimeout { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>The raft tick in milliseconds (--heartbeat-interval).</summary>
    public int HeartbeatMilliseconds { get; init; } = Limits.HeartbeatMilliseconds;

    /// <summary>The election timeout in milliseconds (--election-timeout).</summary>
    public int ElectionMilliseconds { get; init; } = Limits.ElectionTimeoutMilliseconds;

    /// <summary>
    /// The election timeout, but at least its default. For waits that must not shrink with it: disks, DNS and TCP get no faster, and the other side
    /// may have the default.
    /// </summary>
    public TimeSpan SafeTimeout => TimeSpan.FromMilliseconds(Math.Max(ElectionMilliseconds, Limits.ElectionTimeoutMilliseconds));

    /// <summary>Read timeout for connections between members (--raft-read-timeout).</summary>
    public TimeSpan RaftReadTimeout { get; init; } = TimeSpan.FromMilliseconds(Limits.PeerStreamTimeoutMilliseconds);

    /// <summary>Write timeout for connections between members (--raft-write-timeout).</summary>
    public TimeSpan RaftWriteTimeout { get; init; } = TimeSpan.FromMilliseconds(Limits.PeerStreamTimeoutMilliseconds);

    /// <summary>Maximum number of operations in a transaction (--max-txn-ops).</summary>
    public int MaxTxnOps { get; init; } = Limits.TxnOpsMax;

    /// <summary>Maximum size of a client request in bytes (--max-request-bytes).</summary>
    public int MaxRequestBytes { get; init; } = Limits.RequestBytesMax;

    /// <summary>Maximum number of concurrent streams per client connection (--max-concurrent-streams).</summary>
    public uint MaxConcurrentStreams { get; init; } = Limits.ConcurrentStreamsMax;

    /// <summary>Idle time after which a client connection is pinged (--grpc-keepalive-interval).</summary>
    public TimeSpan GrpcKeepAliveInterval { get; init; } = TimeSpan.FromHours(2);

    /// <summary>Timeout for the response to a ping (--grpc-keepalive-timeout).</summary>
    public TimeSpan GrpcKeepAliveTimeout { get; init; } = TimeSpan.FromSeconds(20);

    /// <summary>Minimum interval between a client's pings (--grpc-keepalive-min-time); zero for no limit.</summary>
    public TimeSpan GrpcKeepAliveMinTime { get; init; }

    /// <summary>Whether other processes may listen on the same ports (--socket-reuse-port).</summary>
    public bool SocketReusePort { get; init; }

    /// <summary>Whether the socket thread may serve short calls, through private members of Kestrel (--socket-thread-calls).</summary>
    public bool SocketThreadCalls { get; init; } = true;

    /// <summary>Interval of progress notifications (--watch-progress-notify-interval).</summary>
    public TimeSpan WatchProgressNotifyInterval { get; init; } = TimeSpan.FromMilliseconds(Limits.WatchProgressMilliseconds);

    /// <summary>Apply time after which a request is logged as slow (--warning-apply-duration).</summary>
    public TimeSpan WarningApplyDuration { get; init; } = TimeSpan.FromMilliseconds(Limits.SlowApplyMilliseconds);

    /// <summary>Total time after which a unary call is logged as slow (--warning-unary-request-duration).</summary>
    public TimeSpan WarningUnaryRequestDuration { get; init; } = TimeSpan.FromMilliseconds(Limits.SlowCallMilliseconds);

    /// <summary>How often the leader checks whether a downgrade is complete (--downgrade-check-time); zero for never.</summary>
    public TimeSpan DowngradeCheckTime { get; init; } = TimeSpan.FromSeconds(5);

    /// <summary>Maximum size of the store in bytes (--quota-backend-bytes); zero means 2 GiB, negative means no limit.</summary>
    public long QuotaBackendBytes { get; init; }

    /// <summary>Whether to disarm the NOSPACE alarm automatically once enough space is free (--quota-auto-disarm).</summary>
    public bool QuotaAutoDisarm { get; init; }

    /// <summary>The part of the quota that only small leased writes may use (--quota-reserve-percent).</summary>
    public int QuotaReservePercent { get; init; }

    /// <summary>The limits by user name (--user-limits).</summary>
    public IReadOnlyDictionary<string, UserLimits> UserLimits { get; init; } = ReadOnlyDictionary<string, UserLimits>.Empty;

    /// <summary>The text of --user-limits as it was given, for the log.</summary>
    public string UserLimitsText { get; init; } = "";

    /// <summary>Memory limit of the process; zero for that of its container or machine (--memory-limit-bytes).</summary>
    public long MemoryLimitBytes { get; init; }

    /// <summary>
    /// Minimum number of megabytes that a defragmentation at startup must free (--bootstrap-defrag-threshold-megabytes); zero for never.
    /// </summary>
    public long BootstrapDefragMegabytes { get; init; }

    /// <summary>The unit of the retention: time ("periodic") or revisions ("revision") (--auto-compaction-mode).</summary>
    public string AutoCompactionMode { get; init; } = "periodic";

    /// <summary>How much history automatic compaction keeps, in the mode's unit (--auto-compaction-retention); "0" for all.</summary>
    public string AutoCompactionRetention { get; init; } = "0";

    /// <summary>The parsed mode and retention.</summary>
    /// <exception cref="FormatException">They are invalid.</exception>
    public CompactionRetention AutoCompaction => CompactionRetention.Parse(AutoCompactionMode, AutoCompactionRetention);

    /// <summary>Whether a member with data compares it with the other members before serving clients (feature gate InitialCorruptCheck).</summary>
    public bool InitialCorruptCheck { get; init; } = true;

    /// <summary>How often the leader compares all data with the other members (--corrupt-check-time); zero for never.</summary>
    public TimeSpan CorruptCheckTime { get; init; } = TimeSpan.FromHours(12);

    /// <summary>Whether the leader compares compaction hashes with the other members (feature gate CompactHashCheck).</summary>
    public bool CompactHashCheck { get; init; } = true;

    /// <summary>The interval of that comparison (--compact-hash-check-time).</summary>
    public TimeSpan CompactHashCheckTime { get; init; } = TimeSpan.FromMinutes(1);

    /// <summary>
    /// Whether the remaining time of long leases is recorded in the log (feature gate LeaseCheckpoint); null if that depends on all members running
    /// this server.
    /// </summary>
    public bool? LeaseCheckpoint { get; init; }

    /// <summary>Whether to connect to other members from the advertised address (feature gate SetMemberLocalAddr).</summary>
    public bool SetMemberLocalAddress { get; init; }

    /// <summary>How often all data on disk is read and verified (--scrub-interval); zero for never.</summary>
    public TimeSpan ScrubInterval { get; init; } = TimeSpan.FromDays(1);

    /// <summary>Maximum read rate of that verification in bytes per second (--scrub-bytes-per-second).</summary>
    public long ScrubBytesPerSecond { get; init; } = 8 << 20;

    /// <summary>Whether to skip syncs to disk (--unsafe-no-fsync). A machine crash then loses data.</summary>
    public bool UnsafeNoFsync { get; init; }

    /// <summary>Set by Etcd.Testing only; there is no flag for it.</summary>
    public IFaultInjector? Faults { get; init; }

    /// <summary>Whether a member with data starts a new cluster without the others (--force-new-cluster), if their data is lost.</summary>
    public bool ForceNewCluster { get; init; }

    /// <summary>Whether a member that has lost its data has itself replaced (--rejoin-after-data-loss) instead of refusing to start.</summary>
    public bool RejoinAfterDataLoss { get; init; }

    /// <summary>Whether a member without data finds out by itself whether to found or to join a cluster (--auto-bootstrap).</summary>
    public bool AutoBootstrap { get; init; }

    /// <summary>Whether empty members found a cluster although their archive has data, or cannot be read (--start-empty).</summary>
    public bool StartEmpty { get; init; }

    /// <summary>The secret that members derive their peer certificates from (--join-secret); null for none.</summary>
    public Secret? JoinSecret { get; init; }

    /// <summary>The file that <see cref="JoinSecret"/> is read from (--join-secret-file).</summary>
    public string? JoinSecretFile { get; init; }

    /// <summary>The password that enables authentication if it was never enabled (--initial-root-password); null for none.</summary>
    public Secret? InitialRootPassword { get; init; }

    /// <summary>The file that <see cref="InitialRootPassword"/> is read from (--initial-root-password-file).</summary>
    public string? InitialRootPasswordFile { get; init; }

    /// <summary>The text of --managed-users.</summary>
    public string? ManagedUserGrants { get; init; }

    /// <summary>The text of --managed-token-users.</summary>
    public string ManagedTokenUsers { get; init; } = "";

    /// <summary>A file with the issuers of external tokens, or its contents (--auth-issuers); empty for none.</summary>
    public string AuthIssuers { get; init; } = "";

    /// <summary>The issuers that were read from <see cref="AuthIssuers"/> at startup.</summary>
    public Auth.Issuers.IssuerList? InitialIssuers { get; init; }

    /// <summary>The users of <see cref="ManagedUserGrants"/>, with their passwords; null to leave all users as they are.</summary>
    public IReadOnlyList<Auth.ManagedUser>? ManagedUsers { get; init; }

    /// <summary>The location of the archive (--archive, --archive-s3-endpoint).</summary>
    public ArchiveLocation Archive { get; init; } = new("", "");

    /// <summary>How often the archive is written, and how long it is kept (--archive-retention-days).</summary>
    public ArchiveOptions ArchivePace { get; init; } = new();

    /// <summary>The etcd version that this member reports (--claimed-version).</summary>
    public ClaimedVersion ClaimedVersion { get; init; } = ClaimedVersion.V37;

    /// <summary>The certificate for https client URLs (--cert-file).</summary>
    public string CertFile { get; init; } = "";

    /// <summary>Its private key (--key-file).</summary>
    public string KeyFile { get; init; } = "";

    /// <summary>The minimum TLS version (--tls-min-version).</summary>
    public SslProtocols TlsMinVersion { get; init; } = SslProtocols.Tls12;

    /// <summary>The maximum TLS version (--tls-max-version); None for the latest.</summary>
    public SslProtocols TlsMaxVersion { get; init; }

    /// <summary>The cipher suites of TLS 1.2 (--cipher-suites); empty for the system's.</summary>
    public IReadOnlyList<TlsCipherSuite> CipherSuites { get; init; } = [];

    /// <summary>
    /// Whether clients must present a certificate, verified by <see cref="TrustedCaFile"/> or else by the system's CAs (--client-cert-auth).
    /// </summary>
    public bool ClientCertAuth { get; init; }

    /// <summary>CA certificates that verify clients (--trusted-ca-file). If set, clients must present a certificate.</summary>
    public string TrustedCaFile { get; init; } = "";

    /// <summary>This member's certificate for peer traffic, as server and client (--peer-cert-file).</summary>
    public string PeerCertFile { get; init; } = "";

    /// <summary>Its private key (--peer-key-file).</summary>
    public string PeerKeyFile { get; init; } = "";

    /// <summary>
    /// Whether peers must present a certificate, verified by <see cref="PeerTrustedCaFile"/> or else by the system's CAs (--peer-client-cert-auth).
    /// </summary>
    public bool PeerClientCertAuth { get; init; }

    /// <summary>CA certificates that verify peers (--peer-trusted-ca-file). If set, peers must present a certificate.</summary>
    public string PeerTrustedCaFile { get; init; } = "";

    /// <summary>The certificate for connections to other members, if it differs from the server's (--peer-client-cert-file).</summary>
    public string PeerClientCertFile { get; init; } = "";

    /// <summary>Its private key (--peer-client-key-file).</summary>
    public string PeerClientKeyFile { get; init; } = "";

    /// <summary>Allowed common names in peer certificates (--peer-cert-allowed-cn); empty for any.</summary>
    public IReadOnlyList<string> PeerCertAllowedCns { get; init; } = [];

    /// <summary>Allowed hostnames in peer certificates (--peer-cert-allowed-hostname); empty for any.</summary>
    public IReadOnlyList<string> PeerCertAllowedHostnames { get; init; } = [];

    /// <summary>Certificate revocation list for peers (--peer-crl-file).</summary>
    public string PeerCrlFile { get; init; } = "";

    /// <summary>Whether to generate a certificate for client URLs (--auto-tls).</summary>
    public bool AutoTls { get; init; }

    /// <summary>The CA that issues the certificate for client URLs, and its key: PEM in base64 (--issuing-ca); null for none.</summary>
    public Secret? IssuingCa { get; init; }

    /// <summary>The same CA as a file (--issuing-ca-file).</summary>
    public string IssuingCaFile { get; init; } = "";

    /// <summary>Its key (--issuing-ca-key-file); empty if that is in <see cref="IssuingCaFile"/>.</summary>
    public string IssuingCaKeyFile { get; init; } = "";

    /// <summary>Further names and addresses in the issued certificate (--issued-cert-hosts).</summary>
    public IReadOnlyList<string> IssuedCertHosts { get; init; } = [];

    internal bool HasIssuingCa => IssuingCa is not null || IssuingCaFile.Length > 0;

    /// <summary>
    /// Whether members generate their own peer certificates (--peer-auto-tls). These cannot be verified: traffic is encrypted, but peers are not
    /// authenticated.
    /// </summary>
    public bool PeerAutoTls { get; init; }

    /// <summary>Validity of generated certificates in years (--self-signed-cert-validity).</summary>
    public int SelfSignedCertValidityYears { get; init; } = 1;

    /// <summary>Whether the other members' certificates are generated ones, which cannot be verified.</summary>
    internal bool PeersAreSelfSigned { get; init; }

    /// <summary>The loaded certificate files; null if each component loads its own. There is no flag for it.</summary>
    public TlsFiles? TlsFiles { get; init; }

    /// <summary>The name required in all peers' certificates; if empty, the host of each URL.</summary>
    internal string PeerServerName { get; init; } = "";

    /// <summary>Whether to skip the check of peers' addresses against their certificates (--peer-skip-client-san-verification).</summary>
    public bool PeerSkipClientSanVerification { get; init; }

    /// <summary>Allowed hostnames in client certificates (--client-cert-allowed-hostname); empty for any.</summary>
    public IReadOnlyList<string> ClientCertAllowedHostnames { get; init; } = [];

    /// <summary>Certificate revocation list for clients (--client-crl-file).</summary>
    public string ClientCrlFile { get; init; } = "";

    /// <summary>The type of auth tokens (--auth-token): simple, jwt with its options, or empty for none.</summary>
    public string AuthToken { get; init; } = "simple";

    /// <summary>Lifetime of an unused simple token (--auth-token-ttl); zero for the default.</summary>
    public TimeSpan AuthTokenLifetime { get; init; } = Limits.SimpleTokenLifetime;

    /// <summary>The cost of hashing a new password (--bcrypt-cost).</summary>
    public int BcryptCost { get; init; } = Auth.PasswordHash.CostDefault;

    /// <summary>Additional URLs for metrics and health checks (--listen-metrics-urls).</summary>
    public IReadOnlyList<EtcdUrl> ListenMetricsUrls { get; init; } = [];

    /// <summary>The level of detail of the metrics (--metrics).</summary>
    public MetricsDetail Metrics { get; init; }

    /// <summary>Whether anonymous routes leave out user names and client addresses (--hide-callers). If null, they do with authentication.</summary>
    public bool? HidesCallers { get; init; }

    /// <summary>The program and its arguments, with secrets masked; null for a member inside another program.</summary>
    public IReadOnlyList<string>? CommandLine { get; init; }

    /// <summary>Whether the JSON gateway is served (--enable-grpc-gateway).</summary>
    public bool EnableGrpcGateway { get; init; } = true;

    /// <summary>Allowed CORS origins (--cors); all if empty or "*".</summary>
    public IReadOnlySet<string> Cors { get; init; } = AccessRules.Everything;

    /// <summary>Host names accepted in HTTP requests without TLS (--host-whitelist); all if empty or "*".</summary>
    public IReadOnlySet<string> HostWhitelist { get; init; } = AccessRules.Everything;

    /// <summary>The minimum log level (--log-level).</summary>
    public LogLevel LogLevel { get; init; } = LogLevel.Information;

    /// <summary>The format of log lines (--log-format).</summary>
    public LogFormat LogFormat { get; init; }

    /// <summary>Log destinations (--log-outputs): stderr, stdout, the systemd journal or file paths.</summary>
    public IReadOnlyList<string> LogOutputs { get; init; } = ["default"];

    /// <summary>Whether to start a new log file when the current one is full (--enable-log-rotation).</summary>
    public bool EnableLogRotation { get; init; }

    /// <summary>The maximum size of a log file, and which old files to keep (--log-rotation-config-json).</summary>
    public LogRotation LogRotation { get; init; } = new();

    /// <summary>Where audit records go (--audit-log); empty for nowhere.</summary>
    public string AuditLog { get; init; } = "";

    /// <summary>Rotation of that file (--audit-log-rotation-config-json). Bounded by default, because it may share the data's disk.</summary>
    public LogRotation AuditLogRotation { get; init; } = new() { FilesMax = 10 };

    /// <summary>
    /// The export of traces by etcd's flags (--enable-distributed-tracing and others), which override OpenTelemetry's environment variables.
    /// </summary>
    public TracingOptions DistributedTracing { get; init; } = new();

    /// <summary>Names of flags and feature gates that were set but have no effect here.</summary>
    public IReadOnlyList<string> WithoutEffect { get; init; } = [];

    /// <summary>The data directory in use.</summary>
    public string EffectiveDataDir => Path.TrimEndingDirectorySeparator(DataDir.Length > 0 ? DataDir : Name + ".etcd");

    /// <summary>The write-ahead log directory in use.</summary>
    public string EffectiveWalDir =>
        WalDir.Length > 0 ? Path.TrimEndingDirectorySeparator(WalDir) : Path.Combine(EffectiveDataDir, "member", "wal");

    /// <summary>The source address of connections to other members; null for any.</summary>
    public IPAddress? LocalAddress => SetMemberLocalAddress
        ? InitialAdvertisePeerUrls.Select(u => IPAddress.TryParse(u.Host, out IPAddress? address) ? address : null)
            .FirstOrDefault(a => a is not null && !IPAddress.IsLoopback(a) && !a.Equals(IPAddress.Any) && !a.Equals(IPAddress.IPv6Any))
        : null;

    /// <summary>Adds a flag to those without effect.</summary>
    public ServerOptions Ignoring(string flag) => WithoutEffect.Contains(flag) ? this : this with { WithoutEffect = [.. WithoutEffect, flag] };

    public ServerOptions Discovering(Func<DiscoveryOptions, DiscoveryOptions> change) => this with { Discovery = change(Discovery) };

    public ServerOptions Tracing(Func<TracingOptions, TracingOptions> change) => this with { DistributedTracing = change(DistributedTracing) };
}

internal enum MetricsDetail
{
    /// <summary>Everything except the durations of gRPC calls.</summary>
    Basic,

    /// <summary>Includes the durations of gRPC calls.</summary>
    Extensive,
}

/// <summary>How a member without data starts.</summary>
internal enum InitialClusterState
{
    /// <summary>As an initial member of a new cluster.</summary>
    New,

    /// <summary>As a new member of an existing cluster.</summary>
    Existing,
}
