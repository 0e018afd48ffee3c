using Etcd.Server.Compaction;
using Etcd.Server.Diagnostics;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Tests.Hosting.Flags;

/// <summary>The command line and the environment: what is taken, what is refused, and in whose words.</summary>
public sealed class ServerFlagsTests : IDisposable
{
    private static readonly Dictionary<string, string> NoEnvironment = [];

    private readonly string _folder = Directory.CreateTempSubdirectory("etcd-flags-").FullName;

    public void Dispose() => Directory.Delete(_folder, recursive: true);

    [Fact]
    public void Zero_turns_a_clients_pings_off_and_selects_the_default_timeout_for_them() => Assert.Equal(
        (Timeout.InfiniteTimeSpan, TimeSpan.FromSeconds(20)), (GoClientTimes.KeepAliveInterval(default), GoClientTimes.KeepAliveTimeout(default)));

    [Fact]
    public void Zero_selects_the_default_where_it_does_in_etcd()
    {
        ServerOptions options = Parse(
            "--snapshot-catchup-entries=0", "--snapshot-count=0", "--watch-progress-notify-interval=0", "--warning-unary-request-duration=0");
        Assert.Equal((5000, 10000L), (options.SnapshotCatchUpEntries, options.SnapshotCount));
        Assert.Equal(TimeSpan.FromMinutes(10), options.WatchProgressNotifyInterval);
        Assert.Equal(TimeSpan.FromMilliseconds(300), options.WarningUnaryRequestDuration);
    }

    [Fact]
    public void Zero_is_refused_only_where_etcd_cannot_start_with_it()
    {
        IEnumerable<string> refused = SupportedFlags.All.Concat(IgnoredFlags.All)
            .Where(flag => flag.Default is [>= '0' and <= '9', ..] && Record.Exception(() => Parse($"--{flag.Name}=0")) is FlagException)
            .Select(flag => flag.Name);
        string[] onlyHere = ["scrub-bytes-per-second", "claimed-version"];
        Assert.Equal(["heartbeat-interval", "election-timeout", "max-request-bytes", "compact-hash-check-time"], refused.Except(onlyHere));
    }

    [Fact]
    public void Without_flags_it_is_etcds_default_member()
    {
        ServerOptions options = Parse();
        Assert.Equal("default", options.Name);
        Assert.Equal("default.etcd", options.EffectiveDataDir);
        Assert.Equal(Path.Combine("default.etcd", "member", "wal"), options.EffectiveWalDir);
        Assert.Equal("http://localhost:2379", Assert.Single(options.ListenClientUrls).Text);
        Assert.Equal("http://localhost:2380", Assert.Single(options.InitialAdvertisePeerUrls).Text);
        Assert.Equal((100, 1000), (options.HeartbeatMilliseconds, options.ElectionMilliseconds));
    }

    [Fact]
    public void Trailing_directory_separator_is_ignored()
    {
        ServerOptions options = Parse("--data-dir", "/d/m1/", "--wal-dir", "/w/");
        Assert.Equal(("/d/m1", "/w"), (options.EffectiveDataDir, options.EffectiveWalDir));
    }

    [Theory]
    [InlineData("--name", "m1")]
    [InlineData("-name", "m1")]
    [InlineData("--name=m1")]
    [InlineData("-name=m1")]
    [InlineData("--name=m0", "--name=m1")]
    public void Value_follows_the_flag_or_an_equals_sign(params string[] arguments) => Assert.Equal("m1", Parse(arguments).Name);

    [Fact]
    public void A_flag_wins_over_the_environment_which_wins_over_the_default()
    {
        Dictionary<string, string> environment = new() { ["ETCD_NAME"] = "env", ["ETCD_DATA_DIR"] = "/d", ["ETCD_MAX_TXN_OPS"] = "" };
        FlagSet<ServerOptions>.Result result = ServerFlags.Parse(["--name", "flag"], environment);
        Assert.Equal(("flag", "/d", 128), (result.Options.Name, result.Options.DataDir, result.Options.MaxTxnOps));
        Assert.Contains("ETCD_NAME is shadowed by the flag --name", Assert.Single(result.Warnings), StringComparison.Ordinal);
    }

    [Fact]
    public void Variables_that_nobody_knows_are_named_and_those_of_the_test_tools_are_not()
    {
        Dictionary<string, string> environment = new() { ["ETCD_NAMEE"] = "x", ["ETCD_VERIFY"] = "all", ["GOFAIL_HTTP"] = "x" };
        Assert.Equal("unrecognized environment variable ETCD_NAMEE", Assert.Single(ServerFlags.Parse([], environment).Warnings));
    }

    /// <summary>As etcd's own sample has it, in parts: texts, numbers, lists, sections, settings without a value, and times in nanoseconds.</summary>
    [Fact]
    public void A_configuration_file_has_the_flags_names()
    {
        string file = FileOf("""
            # A member.
            name: 'm1'
            data-dir: /d
            wal-dir:
            heartbeat-interval: 50
            listen-client-urls: http://127.0.0.1:1,http://127.0.0.1:2
            cors:
            log-outputs: [stderr, stdout]
            auto-compaction-retention: "1"
            corrupt-check-time: 60000000000
            grpc-keepalive-interval: 3m
            feature-gates:
              InitialCorruptCheck: false
            peer-transport-security:
              client-cert-auth: false
              trusted-ca-file: {0}
              allowed-cn: member
              auto-tls: false
            client-transport-security:
              cert-file:
              allowed-hostname: h
            """);
        FlagSet<ServerOptions>.Result result = ServerFlags.Parse(["--config-file", file, "--name", "m2"], new Dictionary<string, string> { ["ETCD_HEARTBEAT_INTERVAL"] = "many" });
        ServerOptions options = result.Options;
        Assert.Equal(["member"], options.PeerCertAllowedCns);
        Assert.Equal(["h"], options.ClientCertAllowedHostnames);
        Assert.Equal(("m1", "/d", "", 50), (options.Name, options.DataDir, options.WalDir, options.HeartbeatMilliseconds));
        Assert.Equal(["http://127.0.0.1:1", "http://127.0.0.1:2"], options.ListenClientUrls.Select(u => u.Text));
        Assert.Equal(["stderr", "stdout"], options.LogOutputs);
        Assert.Equal((TimeSpan.FromMinutes(1), TimeSpan.FromMinutes(3)), (options.CorruptCheckTime, options.GrpcKeepAliveInterval));
        Assert.Equal((false, file, ""), (options.InitialCorruptCheck, options.PeerTrustedCaFile, options.CertFile));
        Assert.EndsWith("are ignored: name, heartbeat-interval", Assert.Single(result.Warnings), StringComparison.Ordinal);
        Assert.Equal("m1", ServerFlags.Parse([], new Dictionary<string, string> { ["ETCD_CONFIG_FILE"] = file }).Options.Name);
    }

    [Theory]
    [InlineData("{\"name\": \"m1\", \"max-txn-ops\": 5}", null)]
    [InlineData("", null)]
    [InlineData("name: m1\nproxy: 'off'\nclient-transport-security: {auto-tls: true}", null)]
    [InlineData("name: m1\nlisten-client-url: http://h:1\nsnapshot: 5", "has unknown settings: listen-client-url, snapshot")]
    [InlineData("- name", "has no settings")]
    [InlineData("name: [", "etcd.yml, line ")]
    [InlineData("name: a\n\n# comment\n\n\tdata-dir: d\nwal-dir: w\n", "etcd.yml, line 5: ")]
    [InlineData("name: a\r\n\r\n\r\n\tdata-dir: d\r\nwal-dir: w\r\n", "etcd.yml, line 4: ")]
    [InlineData("name: a\npeer-transport-security:\n\tauto-tls: true\nwal-dir: w\n", "etcd.yml, line 3: ")]
    [InlineData("name: a\ndata-dir: \"d\nwal-dir: w\n", "etcd.yml, line 2: ")]
    [InlineData("name: a\nname: b\n\nwal-dir: w\n", "etcd.yml, line 2: ")]
    [InlineData("name: a\ncors: [b\nwal-dir: w\ndata-dir: d\n", "etcd.yml, line 3: ")]
    [InlineData("name: a\ncors: *b\nwal-dir: w\n", "etcd.yml: an alias has no anchor")]
    [InlineData("max-txn-ops: many", "invalid value \"many\" for flag -max-txn-ops")]
    [InlineData("config-file: other", "has unknown settings: config-file")]
    public void A_wrong_configuration_file_is_refused(string content, string? problem)
    {
        string file = FileOf(content);
        if (problem is null)
        {
            Assert.Equal(content.Length == 0 ? "default" : "m1", Parse("--config-file", file).Name);
        }
        else
        {
            Assert.Contains(problem, Assert.Throws<FlagException>(() => Parse("--config-file", file)).Message, StringComparison.Ordinal);
        }
    }

    [Fact]
    public void A_configuration_file_that_is_missing_is_named()
    {
        string file = Path.GetFullPath("/no/such/file");
        Assert.Contains(file, Assert.Throws<FlagException>(() => Parse($"--config-file={file}")).Message, StringComparison.Ordinal);
    }

    [Fact]
    public void All_flags_reach_the_settings()
    {
        ServerOptions options = Parse(
            "--listen-client-urls", "http://127.0.0.1:0,unix:///tmp/s", "--advertise-client-urls", "http://h:1", "--log-level", "debug",
            "--log-format", "console", "--unsafe-no-fsync", "--max-request-bytes", "1000", "--max-concurrent-streams", "5",
            "--watch-progress-notify-interval", "1m30s", "--grpc-keepalive-interval", "1.5h", "--log-outputs", "stdout,/tmp/x.log");
        Assert.Equal(["http://127.0.0.1:0", "unix:///tmp/s"], options.ListenClientUrls.Select(u => u.Text));
        Assert.Equal((LogLevel.Debug, LogFormat.Console, true), (options.LogLevel, options.LogFormat, options.UnsafeNoFsync));
        Assert.Equal((1000, 5u), (options.MaxRequestBytes, options.MaxConcurrentStreams));
        Assert.Equal((90.0, 5400.0), (options.WatchProgressNotifyInterval.TotalSeconds, options.GrpcKeepAliveInterval.TotalSeconds));
        Assert.Equal(["stdout", "/tmp/x.log"], options.LogOutputs);
    }

    [Fact]
    public void Log_retention_flags_reach_the_settings()
    {
        Assert.Equal((10_000L, 5), (Parse().SnapshotCount, Parse().MaxWals));
        ServerOptions options = Parse("--snapshot-count", "123", "--max-wals", "0");
        Assert.Equal((123L, 0), (options.SnapshotCount, options.MaxWals));
        // As in etcd, none means the default.
        Assert.Equal(10_000, Parse("--snapshot-count=0").SnapshotCount);
    }

    [Fact]
    public void Cluster_flags_reach_the_settings()
    {
        ServerOptions options = Parse(
            "--initial-cluster-state", "existing", "--strict-reconfig-check=false", "--pre-vote=false", "--max-learners", "2",
            "--initial-election-tick-advance=false", "--snapshot-catchup-entries", "7", "--wait-cluster-ready-timeout", "1s");
        Assert.Equal(InitialClusterState.Existing, options.InitialClusterState);
        Assert.Equal((false, false, false), (options.StrictReconfigCheck, options.PreVote, options.InitialElectionTickAdvance));
        Assert.Equal((2, 7, 1.0), (options.MaxLearners, options.SnapshotCatchUpEntries, options.WaitClusterReadyTimeout.TotalSeconds));
        Assert.True(Parse().StrictReconfigCheck);
    }

    [Fact]
    public void The_longest_duration_of_Go_counts_as_24_days()
    {
        string[] flags =
        [
            "wait-cluster-ready-timeout", "downgrade-check-time", "watch-progress-notify-interval", "grpc-keepalive-interval", "grpc-keepalive-timeout",
            "discovery-dial-timeout", "discovery-request-timeout", "discovery-keepalive-time", "discovery-keepalive-timeout",
        ];
        ServerOptions o = Parse([.. flags.Select(flag => $"--{flag}=2562047h")]);
        TimeSpan[] times =
        [
            o.WaitClusterReadyTimeout, o.DowngradeCheckTime, o.WatchProgressNotifyInterval, o.GrpcKeepAliveInterval, o.GrpcKeepAliveTimeout,
            o.Discovery.DialTimeout, o.Discovery.RequestTimeout, o.Discovery.KeepAliveTime, o.Discovery.KeepAliveTimeout,
        ];
        Assert.All(times, time => Assert.Equal(TimeSpan.FromDays(24), time));
    }

    [Fact]
    public void Certificates_that_a_member_makes_need_no_files()
    {
        ServerOptions options = Parse(
            "--auto-tls", "--peer-auto-tls", "--self-signed-cert-validity=2", "--listen-client-urls=https://127.0.0.1:1", "--advertise-client-urls=https://h:1",
            "--listen-peer-urls=https://127.0.0.1:2", "--listen-metrics-urls=https://127.0.0.1:3");
        Assert.Equal((true, true, 2), (options.AutoTls, options.PeerAutoTls, options.SelfSignedCertValidityYears));
        Assert.Throws<FlagException>(() => Parse("--auto-tls", "--self-signed-cert-validity=0"));
        Assert.Equal(1, Parse("--config-file", FileOf("self-signed-cert-validity: 0")).SelfSignedCertValidityYears);
        Assert.All(["--peer-trusted-ca-file=x", "--peer-cert-allowed-cn=x", "--peer-cert-allowed-hostname=x"], other => Assert.Contains(
            "cannot be verified", Assert.Throws<FlagException>(() => Parse("--peer-auto-tls", other)).Message, StringComparison.Ordinal));
    }

    [Fact]
    public void Slow_request_thresholds_are_set_by_flags()
    {
        Assert.Equal((100.0, 300.0), (Parse().WarningApplyDuration.TotalMilliseconds, Parse().WarningUnaryRequestDuration.TotalMilliseconds));
        ServerOptions options = Parse("--warning-apply-duration=1s", "--warning-unary-request-duration", "5ms");
        Assert.Equal((1000.0, 5.0), (options.WarningApplyDuration.TotalMilliseconds, options.WarningUnaryRequestDuration.TotalMilliseconds));
    }

    [Fact]
    public void Authentication_is_set_up_by_flags()
    {
        ServerOptions defaults = Parse();
        Assert.Equal(("simple", TimeSpan.FromSeconds(300), 10), (defaults.AuthToken, defaults.AuthTokenLifetime, defaults.BcryptCost));
        ServerOptions options = Parse("--auth-token", "jwt,sign-method=HS256", "--auth-token-ttl=60", "--bcrypt-cost", "12");
        Assert.Equal(
            ("jwt,sign-method=HS256", TimeSpan.FromSeconds(60), 12), (options.AuthToken, options.AuthTokenLifetime, options.BcryptCost));
    }

    [Fact]
    public void Maintenance_flags_reach_the_settings()
    {
        ServerOptions options = Parse(
            "--quota-backend-bytes", "-1", "--quota-auto-disarm", "--corrupt-check-time", "1h", "--compact-hash-check-time", "5s",
            "--feature-gates", "InitialCorruptCheck=false,CompactHashCheck=0,LeaseCheckpoint=true", "--rejoin-after-data-loss");
        Assert.True(options.RejoinAfterDataLoss);
        Assert.Equal((-1L, true, 3600.0, 5.0), (options.QuotaBackendBytes, options.QuotaAutoDisarm, options.CorruptCheckTime.TotalSeconds, options.CompactHashCheckTime.TotalSeconds));
        Assert.Equal((false, false, true), (options.InitialCorruptCheck, options.CompactHashCheck, options.LeaseCheckpoint));
        Assert.False(Parse("--experimental-enable-lease-checkpoint=false").LeaseCheckpoint);
        Assert.True(Parse("--feature-gates=AllAlpha=true").LeaseCheckpoint);
        options = Parse(
            "--experimental-initial-corrupt-check=false", "--experimental-compact-hash-check-enabled=false",
            "--experimental-corrupt-check-time", "2h", "--experimental-compact-hash-check-time", "7s");
        Assert.Equal((2.0, 7.0), (options.CorruptCheckTime.TotalHours, options.CompactHashCheckTime.TotalSeconds));
        Assert.Equal((false, false), (options.InitialCorruptCheck, options.CompactHashCheck));
        options = Parse();
        Assert.Null(options.LeaseCheckpoint);
        Assert.Equal((0L, false, true, true), (options.QuotaBackendBytes, options.QuotaAutoDisarm, options.InitialCorruptCheck, options.CompactHashCheck));
        Assert.True(options.AutoCompaction.IsOff);
        Assert.False(options.RejoinAfterDataLoss);
    }

    [Theory]
    [InlineData("periodic", "0", 0, 0)]
    [InlineData("periodic", "0h", 0, 0)]
    [InlineData("periodic", "1", 3600, 0)]
    [InlineData("periodic", "+2", 7200, 0)]
    [InlineData("periodic", "1h30m", 5400, 0)]
    [InlineData("periodic", "30m", 1800, 0)]
    [InlineData("periodic", "500ms", 0.5, 0)]
    [InlineData("revision", "0", 0, 0)]
    [InlineData("revision", "1000", 0, 1000)]
    [InlineData("revision", "1us", 0, 1000)]
    [InlineData("revision", "1h", 0, 3_600_000_000_000)]
    [InlineData("revision", "9223372036854775807", 0, long.MaxValue)]
    public void Retentions_are_read_as_etcd_reads_them(string mode, string retention, double seconds, long revisions)
    {
        ServerOptions options = Parse("--auto-compaction-mode", mode, "--auto-compaction-retention", retention);
        Assert.Equal(new CompactionRetention(TimeSpan.FromSeconds(seconds), revisions), options.AutoCompaction);
        Assert.Equal(seconds == 0 && revisions == 0, options.AutoCompaction.IsOff);
    }

    [Theory]
    [InlineData("flag provided but not defined: -nope", "--nope", "1")]
    [InlineData("flag needs an argument: -name", "--name")]
    [InlineData("'serve' is not a valid flag", "serve")]
    [InlineData("'false' is not a valid flag", "--unsafe-no-fsync", "false")]
    [InlineData("'x' is not a valid flag", "--", "x")]
    [InlineData("invalid value \"abc\" for flag -election-timeout: it must be an integer", "--election-timeout", "abc")]
    [InlineData("invalid value \"maybe\" for flag -unsafe-no-fsync: it must be true or false", "--unsafe-no-fsync=maybe")]
    [InlineData("invalid value \"loud\" for flag -log-level: unrecognized level: \"loud\"", "--log-level", "loud")]
    [InlineData("invalid value \"5\" for flag -grpc-keepalive-timeout: missing unit in duration \"5\"", "--grpc-keepalive-timeout", "5")]
    [InlineData("--election-timeout[400ms] should be at least as 5 times as --heartbeat-interval[100ms]", "--election-timeout", "400")]
    [InlineData("--election-timeout[60000ms] is too long, and should be set less than 50000ms", "--election-timeout", "60000")]
    [InlineData("--heartbeat-interval must be >0 (set to 0ms)", "--heartbeat-interval", "0")]
    [InlineData("--advertise-client-urls is required when --listen-client-urls is set explicitly", "--listen-client-urls", "http://127.0.0.1:1")]
    [InlineData("expected IP in URL for binding (http://foo:2379)", "--listen-client-urls", "http://foo:2379")]
    [InlineData("URL must not contain a path: http://1.2.3.4:5/x", "--listen-peer-urls", "http://1.2.3.4:5/x")]
    [InlineData("URL scheme must be http, https, unix, or unixs: tcp://1.2.3.4:5", "--listen-peer-urls", "tcp://1.2.3.4:5")]
    [InlineData("URL address does not have the form \"host:port\": http://localhost", "--listen-peer-urls", "http://localhost")]
    [InlineData("error setting up initial cluster: URL scheme must be http, https, unix, or unixs: ", "--initial-cluster", "default")]
    [InlineData("error setting up initial cluster: URL address does not have the form \"host:port\": http://x", "--initial-cluster", "default=http://x")]
    [InlineData("invalid value \"joined\" for flag -initial-cluster-state: unexpected clusterState \"joined\"", "--initial-cluster-state", "joined")]
    [InlineData("TLS key/cert (--cert-file, --key-file) must be provided for client url https://127.0.0.1:1", "--listen-client-urls", "https://127.0.0.1:1", "--advertise-client-urls", "https://127.0.0.1:1")]
    [InlineData("--cert-file: no such file: /nope", "--cert-file", "/nope", "--key-file", "/nope", "--listen-metrics-urls", "https://127.0.0.1:1")]
    [InlineData("--peer-cert-file: no such file: /nope", "--peer-cert-file", "/nope", "--peer-key-file", "/nope")]
    [InlineData("the path is too long for a socket, with 200 bytes", "--listen-peer-urls", "unix:/0123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789012345678901234567890123456789012345678")]
    [InlineData("unknown auto-compaction-mode \"hourly\"", "--auto-compaction-mode", "hourly")]
    [InlineData("undefined auto-compaction-mode", "--auto-compaction-mode", "")]
    [InlineData("error parsing CompactionRetention: time: invalid duration \"abc\"", "--auto-compaction-retention", "abc")]
    [InlineData("error parsing CompactionRetention: time: invalid duration \"\"", "--auto-compaction-retention", "")]
    [InlineData("error parsing CompactionRetention: time: missing unit in duration \"1.5\"", "--auto-compaction-retention", "1.5")]
    [InlineData("error parsing CompactionRetention: time: missing unit in duration \"-1\"", "--auto-compaction-retention", "-1")]
    [InlineData("error parsing CompactionRetention: time: unknown unit \"d\" in duration \"1d\"", "--auto-compaction-retention", "1d", "--auto-compaction-mode", "revision")]
    [InlineData("error parsing CompactionRetention: time: invalid duration \"9999999\"", "--auto-compaction-retention", "9999999")]
    [InlineData("--auto-compaction-retention[-1h] must not be negative", "--auto-compaction-retention", "-1h")]
    [InlineData("--auto-compaction-retention[500ns] is too short", "--auto-compaction-retention", "500ns")]
    [InlineData("invalid value \"Nope=true\" for flag -feature-gates: unrecognized feature gate: Nope", "--feature-gates", "Nope=true")]
    [InlineData("missing bool value for CompactHashCheck", "--feature-gates", "CompactHashCheck")]
    [InlineData("invalid value of CompactHashCheck=x, err: strconv.ParseBool: parsing \"x\": invalid syntax", "--feature-gates", "CompactHashCheck=x")]
    [InlineData("--compact-hash-check-time must be >0 (set to 0s)", "--compact-hash-check-time", "0")]
    [InlineData("invalid value \"2GB\" for flag -quota-backend-bytes", "--quota-backend-bytes", "2GB")]
    public void Invalid_flags_are_reported(string expected, params string[] arguments)
    {
        FlagException error = Assert.Throws<FlagException>(() => Parse(arguments));
        Assert.Contains(expected, error.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void A_wrong_variable_is_named()
    {
        FlagException error = Assert.Throws<FlagException>(
            () => ServerFlags.Parse([], new Dictionary<string, string> { ["ETCD_MAX_TXN_OPS"] = "many" }));
        Assert.Equal("invalid value \"many\" for ETCD_MAX_TXN_OPS: it must be an integer", error.Message);
    }

    [Theory]
    [InlineData("0", 0)]
    [InlineData("300ms", 300)]
    [InlineData("1h0m0.5s", 3_600_500)]
    [InlineData("1500us", 1.5)]
    public void Durations_are_parsed_as_in_Go(string text, double milliseconds) => Assert.Equal(milliseconds, GoDuration.Parse(text).TotalMilliseconds);

    [Theory]
    [InlineData(0, "0s")]
    [InlineData(0.0001, "100ns")]
    [InlineData(0.0015, "1.5µs")]
    [InlineData(150.25, "150.25ms")]
    [InlineData(1000, "1s")]
    [InlineData(61_500, "1m1.5s")]
    [InlineData(3_600_000, "1h0m0s")]
    [InlineData(90_000_000, "25h0m0s")]
    public void Durations_are_formatted_as_in_Go(double milliseconds, string text) =>
        Assert.Equal(text, GoDuration.ToText(TimeSpan.FromTicks((long)(milliseconds * TimeSpan.TicksPerMillisecond))));

    [Theory]
    [InlineData("")]
    [InlineData("5")]
    [InlineData("5 s")]
    [InlineData("-5s")]
    [InlineData("1d")]
    [InlineData("1..5s")]
    public void Other_durations_are_refused(string text) => Assert.Throws<FormatException>(() => GoDuration.Parse(text));

    [Fact]
    public void The_help_names_every_flag()
    {
        string help = ServerFlags.Help();
        foreach (string flag in new[] { "--name 'default'", "--data-dir", "--listen-client-urls", "--max-txn-ops '128'", "--log-outputs" })
        {
            Assert.Contains(flag, help, StringComparison.Ordinal);
        }
    }

    private static ServerOptions Parse(params string[] arguments) => ServerFlags.Parse(arguments, NoEnvironment).Options;

    // {0} is the file itself, for settings that must name one.
    private string FileOf(string content)
    {
        string path = Path.Combine(_folder, "etcd.yml");
        File.WriteAllText(path, content.Replace("{0}", path, StringComparison.Ordinal));
        return path;
    }
}
