using Etcd.Server.Hosting.Flags;
using Etcd.Server.Peers;
using Etcd.Server.Peers.Http;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Tests.Hosting.Flags;

/// <summary>
/// Goal: whoever replaces etcd 3.4 to 3.7 by this server keeps the command line, the environment and the configuration file. Method: a table of all
/// their flags, and what is known of those that cannot work here.
/// </summary>
public sealed class EtcdFlagTests : IDisposable
{
    private static readonly Dictionary<string, string> Nothing = [];

    private readonly string _folder = Directory.CreateTempSubdirectory("etcd-flags-").FullName;

    public static TheoryData<string> Flags => [.. EtcdFlagTable.All.Select(f => f.Name)];

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Theory]
    [MemberData(nameof(Flags))]
    public void Every_flag_is_known_with_its_variable(string name)
    {
        EtcdFlag flag = EtcdFlagTable.All.Single(f => f.Name == name);
        FlagSet<ServerOptions>.Result given = ServerFlags.Flags.Parse(new ServerOptions(), [$"--{name}={flag.Default}"], Nothing);
        Assert.Equal(name, Assert.Single(given.Set));
        if (flag.IsInEnvironment && flag.Default.Length > 0)
        {
            string variable = "ETCD_" + name.ToUpperInvariant().Replace('-', '_');
            given = ServerFlags.Flags.Parse(new ServerOptions(), [], new Dictionary<string, string> { [variable] = flag.Default });
            Assert.Equal((name, 0), (Assert.Single(given.Set), given.Warnings.Count));
        }
    }

    /// <summary>A file that has every key there is, each with its default.</summary>
    [Theory]
    [InlineData(4)]
    [InlineData(5)]
    [InlineData(6)]
    [InlineData(7)]
    public void Every_key_of_a_versions_configuration_file_is_known(int version)
    {
        string[] lines =
        [
            .. EtcdFlagTable.All.Where(f => f.IsInFile && f.First <= version && version <= f.Last).Select(f => $"{f.Name}: {Quoted(f.Default)}"),
            "client-transport-security: {cert-file: '', key-file: '', client-cert-file: '', client-key-file: '', client-cert-auth: false, trusted-ca-file: '',",
            "  auto-tls: false, allowed-cn: , allowed-hostname: , skip-client-san-verification: false}",
            "peer-transport-security: {cert-file: '', key-file: '', client-cert-file: '', client-key-file: '', client-cert-auth: false, trusted-ca-file: '',",
            "  auto-tls: false, allowed-cn: , allowed-hostname: , skip-client-san-verification: false}",
            "socket-options: {reuse-port: false, reuse-address: true}",
            "feature-gates: InitialCorruptCheck=true",
            "experimental-snapshot-catch-up-entries: 5000",
            "discovery-config: {token: '', client: {endpoints: [], dial-timeout: 2000000000, secure: {insecure-transport: true}, auth: {username: ''}}}",
        ];
        Assert.Equal("default", ParseFile(string.Join('\n', lines)).Name);
    }

    [Fact]
    public void Unsupported_flags_are_reported_by_name_in_one_message()
    {
        ServerOptions options = Parse(
            "--max-snapshots=3", "--enable-pprof", "--backend-batch-limit", "0x10", "--backend-batch-interval=10ms", "--experimental-memory-mlock=false",
            "--proxy-read-timeout=5", "--max-snapshots=4", "--snapshot", "--feature-gates=FastLeaseKeepAlive=true,PriorityRequest=false,LeaseCheckpointPersist=false");
        Assert.Equal(
            ["max-snapshots", "enable-pprof", "backend-batch-limit", "backend-batch-interval", "proxy-read-timeout", "snapshot", "FastLeaseKeepAlive=true", "LeaseCheckpointPersist=false"],
            options.WithoutEffect);
        Assert.Empty(Parse("--heartbeat-interval=100", "--enable-pprof=false", "--proxy=off", "--enable-v2=false").WithoutEffect);
    }

    [Theory]
    [InlineData("--proxy=on: the v2 proxy is not supported", "--proxy", "on")]
    [InlineData("--proxy=readonly: the v2 proxy is not supported", "--proxy=readonly")]
    [InlineData("--enable-v2: the v2 API is not supported", "--enable-v2")]
    [InlineData("--experimental-enable-v2v3: the v2 API is not supported", "--experimental-enable-v2v3=/v2")]
    [InlineData("v2 proxy is deprecated, and --discovery-fallback can't be configured as \"proxy\"", "--discovery-fallback=proxy")]
    [InlineData("multiple discovery or bootstrap flags are set", "--discovery-srv=x.org", "--initial-cluster=default=http://localhost:2380")]
    [InlineData("both --discovery-token and --discovery-endpoints must be set", "--discovery-token=x")]
    [InlineData("invalid value \"many\" for flag -backend-batch-limit", "--backend-batch-limit=many")]
    [InlineData("--log-outputs requires a single file path", "--enable-log-rotation")]
    [InlineData("improperly formatted log rotation config", "--log-rotation-config-json=5MB")]
    public void Unsupported_flags_that_users_rely_on_fail_the_start(string reason, params string[] arguments) =>
        Assert.Contains(reason, Assert.Throws<FlagException>(() => Parse(arguments)).Message, StringComparison.Ordinal);

    /// <summary>etcd 3.6 and 3.7 do not read it there any more, so it is in many files that work with them.</summary>
    [Fact]
    public void V2_API_in_the_environment_or_a_file_does_not_fail_the_start()
    {
        FlagSet<ServerOptions>.Result result = ServerFlags.Parse([], new Dictionary<string, string> { ["ETCD_ENABLE_V2"] = "true" });
        Assert.Equal(["enable-v2"], result.Options.WithoutEffect);
        Assert.Equal(["enable-v2"], ParseFile("enable-v2: true").WithoutEffect);
        Assert.Contains("the v2 proxy", Assert.Throws<FlagException>(() => ParseFile("proxy: 'on'")).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_variable_that_todays_etcd_does_not_read_cannot_be_wrong()
    {
        FlagSet<ServerOptions>.Result result = ServerFlags.Parse([], new Dictionary<string, string> { ["ETCD_DEBUG"] = "yes", ["ETCD_VERSION"] = "v3.5.1", ["ETCD_V"] = "3" });
        Assert.Equal(3, result.Warnings.Count);
        Assert.False(result.Options.ShowsVersion);
    }

    [Fact]
    public void Todays_variables_win_over_those_of_older_versions()
    {
        ServerOptions options = ServerFlags.Parse([], new Dictionary<string, string>
        {
            ["ETCD_DEBUG"] = "true",
            ["ETCD_LOG_LEVEL"] = "warn",
            ["ETCD_EXPERIMENTAL_CORRUPT_CHECK_TIME"] = "1h",
            ["ETCD_CORRUPT_CHECK_TIME"] = "2h",
        }).Options;
        Assert.Equal((LogLevel.Warning, TimeSpan.FromHours(2)), (options.LogLevel, options.CorruptCheckTime));
    }

    [Fact]
    public void Old_flag_names_behave_like_the_new_ones()
    {
        ServerOptions options = Parse(
            "--experimental-corrupt-check-time=2h", "--experimental-snapshot-catchup-entries=9", "--experimental-peer-skip-client-san-verification",
            "--experimental-initial-corrupt-check=false", "--experimental-warning-apply-duration=7ms", "--log-output=stdout", "--debug",
            "--experimental-enable-distributed-tracing", "--experimental-distributed-tracing-address=h:1");
        Assert.Equal((2.0, 9, true, false), (options.CorruptCheckTime.TotalHours, options.SnapshotCatchUpEntries, options.PeerSkipClientSanVerification, options.InitialCorruptCheck));
        Assert.Equal((7.0, LogLevel.Debug), (options.WarningApplyDuration.TotalMilliseconds, options.LogLevel));
        Assert.Equal(["stdout"], options.LogOutputs);
        Assert.Equal((true, "h:1"), (options.DistributedTracing.IsEnabled, options.DistributedTracing.Address));
    }

    [Fact]
    public void New_flags_reach_the_settings()
    {
        ServerOptions options = Parse(
            "--listen-client-http-urls=http://127.0.0.1:5", "--grpc-keepalive-min-time=7s", "--raft-read-timeout=1m", "--raft-write-timeout=1s",
            "--bootstrap-defrag-threshold-megabytes=0x10", "--discovery-endpoints=http://a:1,b:2", "--discovery-token=t", "--discovery-user=u:p:q",
            "--log-outputs=stderr,/l", "--enable-log-rotation", "--log-rotation-config-json={\"MaxSize\": 5, \"compress\": true}");
        Assert.Equal("http://127.0.0.1:5", Assert.Single(options.ListenClientHttpUrls).Text);
        Assert.Equal((7.0, 60.0, 5.0), (options.GrpcKeepAliveMinTime.TotalSeconds, options.RaftReadTimeout.TotalSeconds, options.RaftWriteTimeout.TotalSeconds));
        Assert.Equal((16L, 5L << 20, true), (options.BootstrapDefragMegabytes, options.LogRotation.BytesMax, options.LogRotation.Compresses));
        Assert.Equal(["http://a:1", "b:2"], options.Discovery.Endpoints);
        Assert.Equal(("u", new Secret("p:q")), options.Discovery.Credentials);
        Assert.Equal(("u:p", new Secret("q")), Parse("--discovery-user=u:p", "--discovery-password=q").Discovery.Credentials);
    }

    [Fact]
    public void Longer_peer_timeout_keeps_the_heartbeat_rate_that_peers_expect()
    {
        var options = new PeerTransportOptions
        {
            Identity = new PeerIdentity(new MemberId(1), 1, [], ClaimedVersion.V37),
            SnapshotFolder = "",
            ReadTimeout = TimeSpan.FromMinutes(1),
        };
        Assert.Equal((5.0, 60.0, 5.0), (options.StreamTimeout.TotalSeconds, options.ReadTimeout.TotalSeconds, options.WriteTimeout.TotalSeconds));
    }

    [Fact]
    public void Connections_to_other_members_come_from_the_advertised_address_if_the_gate_says_so()
    {
        const string Urls = "--initial-advertise-peer-urls=http://127.0.0.1:2,http://10.1.2.3:2,http://h:2";
        Assert.Null(Parse(Urls).LocalAddress);
        Assert.Equal("10.1.2.3", Parse(Urls, "--feature-gates=SetMemberLocalAddr=true").LocalAddress?.ToString());
        Assert.Null(Parse("--feature-gates=SetMemberLocalAddr=true").LocalAddress);
        ServerOptions all = Parse("--feature-gates=InitialCorruptCheck=true,AllAlpha=false,AllBeta=true");
        Assert.Equal((true, false), (all.InitialCorruptCheck, all.CompactHashCheck));
    }

    [Theory]
    [InlineData("10", 10)]
    [InlineData("+10", 10)]
    [InlineData("-0x1F", -31)]
    [InlineData("0B101", 5)]
    [InlineData("0o17", 15)]
    [InlineData("017", 15)]
    [InlineData("0", 0)]
    [InlineData("1_000", 1000)]
    [InlineData("0x_ff", 255)]
    public void Numbers_are_parsed_as_in_Go(string text, long expected) => Assert.Equal(expected, GoInteger.Parse(text, long.MinValue, long.MaxValue));

    [Theory]
    [InlineData("")]
    [InlineData("-")]
    [InlineData("0x")]
    [InlineData("08")]
    [InlineData("1f")]
    [InlineData("_1")]
    [InlineData("1_")]
    [InlineData("1__0")]
    [InlineData("1.0")]
    [InlineData("--1")]
    [InlineData("9223372036854775808")]
    public void Other_numbers_are_refused(string text) => Assert.Throws<FormatException>(() => GoInteger.Parse(text, long.MinValue, long.MaxValue));

    [Fact]
    public void Values_above_the_supported_maximum_are_clamped()
    {
        ServerOptions options = Parse("--snapshot-catchup-entries=18446744073709551615", "--max-request-bytes=4294967295", "--max-concurrent-streams=0");
        Assert.Equal((int.MaxValue, uint.MaxValue), (options.SnapshotCatchUpEntries, options.MaxConcurrentStreams));
        Assert.True(options.MaxRequestBytes > 1 << 30);
    }

    [Fact]
    public void Generated_configuration_files_are_read()
    {
        ServerOptions options = ParseFile("quota-backend-bytes: 4.294967296e+09\nstrict-reconfig-check: no\nmax-txn-ops: 0x100\nwal-dir: ~");
        Assert.Equal((4294967296L, false, 256, ""), (options.QuotaBackendBytes, options.StrictReconfigCheck, options.MaxTxnOps, options.WalDir));
        Assert.Equal("default", ParseFile("# nothing\n").Name);
    }

    /// <summary>Goal: the first line of the log says what counts, and no secret.</summary>
    [Fact]
    public void The_settings_in_force_are_named_as_flags_without_secrets()
    {
        ServerOptions options = Parse(
            "--name=m1", "--auth-token=jwt,priv-key=/secret", "--discovery-endpoints=h:1", "--discovery-token=t", "--discovery-user=u:secret", "--discovery-password=secret");
        var settings = EffectiveSettings.Of(options, "3.7.1").ToDictionary();
        Assert.Equal(("m1", "1s", 2L << 30, "jwt", "3.7.1"), (settings["name"], settings["election-timeout"], settings["quota-backend-bytes"], settings["auth-token"], settings["etcd-version"]));
        Assert.DoesNotContain(settings.Values, v => string.Join(',', v as IEnumerable<string> ?? [$"{v}"]).Contains("secret", StringComparison.Ordinal));
    }

    private static ServerOptions Parse(params string[] arguments) => ServerFlags.Parse(arguments, Nothing).Options;

    private ServerOptions ParseFile(string content)
    {
        string path = Path.Combine(_folder, "etcd.yml");
        File.WriteAllText(path, content);
        return Parse("--config-file", path);
    }

    private static string Quoted(string text) => $"'{text}'";
}
