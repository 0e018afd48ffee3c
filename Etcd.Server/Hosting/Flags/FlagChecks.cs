using System.Security.Authentication;
using Etcd.Server.Diagnostics;
using Etcd.Server.Hosting.Listeners;
using Etcd.Server.Io;
using Etcd.Server.Io.Os;
using Etcd.Server.Primitives;

namespace Etcd.Server.Hosting.Flags;

/// <summary>Checks flags that depend on each other. A violation ends the start, with etcd's error text where etcd has one.</summary>
internal static class FlagChecks
{
    /// <summary>Runs all checks.</summary>
    /// <param name="options">The options.</param>
    /// <param name="set">The flags that were set, by whatever means.</param>
    /// <param name="arguments">The flags that were set on the command line.</param>
    /// <returns>The options; <see cref="ServerOptions.WithoutEffect"/> lists obsolete flags that current etcd ignores as well.</returns>
    /// <exception cref="FlagException">A check failed.</exception>
    public static ServerOptions Check(ServerOptions options, IReadOnlySet<string> set, IReadOnlySet<string> arguments)
    {
        Require(options.HeartbeatMilliseconds > 0, $"--heartbeat-interval must be >0 (set to {options.HeartbeatMilliseconds}ms)");
        Require(options.ElectionMilliseconds > 0, $"--election-timeout must be >0 (set to {options.ElectionMilliseconds}ms)");
        Require(
            options.ElectionMilliseconds / 5 >= options.HeartbeatMilliseconds,
            $"--election-timeout[{options.ElectionMilliseconds}ms] should be at least as 5 times "
            + $"as --heartbeat-interval[{options.HeartbeatMilliseconds}ms]");
        Require(
            options.ElectionMilliseconds <= Limits.ElectionTimeoutMillisecondsMax,
            $"--election-timeout[{options.ElectionMilliseconds}ms] is too long, "
            + $"and should be set less than {Limits.ElectionTimeoutMillisecondsMax}ms");
        Require(
            options.ConfigFile.Length > 0 || !set.Contains("listen-client-urls") || set.Contains("advertise-client-urls"),
            "--advertise-client-urls is required when --listen-client-urls is set explicitly");
        Require(
            options.CompactHashCheckTime > TimeSpan.Zero,
            $"--compact-hash-check-time must be >0 (set to {options.CompactHashCheckTime.TotalSeconds}s)");
        Require(!options.SocketReusePort || ReusePortSocket.AreSupported, "--socket-reuse-port: this system cannot share ports");
        CheckCompaction(options);
        CheckCluster(options);
        CheckTls(options);
        CheckLog(options);
        CheckDiscovery(options, set);
        CheckArchive(options);
        return CheckLegacy(options, arguments);
    }

    /// <summary>
    /// Rejects removed features that users would miss. On the command line, such a flag comes from etcd 3.5. In the environment and in configuration
    /// files (including etcd's own sample) it may be a leftover that etcd 3.6 and 3.7 ignore, so it is ignored here too.
    /// </summary>
    private static ServerOptions CheckLegacy(ServerOptions options, IReadOnlySet<string> arguments)
    {
        Require(
            options.Proxy is "" or "off" or "false",
            $"--proxy={options.Proxy}: the v2 proxy is not supported (etcd 3.6 removed it); "
            + "to serve all members under one address, use a TCP or gRPC proxy");
        bool asksForV2 = options.EnableV2 || options.EnableV2OverV3.Length > 0;
        string flag = options.EnableV2 ? "enable-v2" : "experimental-enable-v2v3";
        Require(
            !asksForV2 || !arguments.Contains(flag),
            $"--{flag}: the v2 API is not supported (etcd 3.6 removed it); clients must use the v3 API");
        return asksForV2 ? options.Ignoring(flag) : options;
    }

    private static void CheckLog(ServerOptions options)
    {
        int files = options.LogOutputs.Count(LogOutput.IsFile);
        Require(
            !options.EnableLogRotation || files == 1,
            "--log-outputs requires a single file path when --log-rotate-config-json is defined");
    }

    private static void CheckArchive(ServerOptions options)
    {
        Require(options.Archive.S3Endpoint.Length == 0 || options.Archive.IsS3, "--archive-s3-endpoint needs --archive s3://bucket/prefix");
        try
        {
            options.Archive.Check();
        }
        catch (FormatException e)
        {
            throw new FlagException($"--archive: {e.Message}");
        }

        if (options.Archive is { Name.Length: > 0, IsS3: false })
        {
            string relative = Path.GetRelativePath(options.EffectiveDataDir, options.Archive.Name);
            Require(
                Path.IsPathRooted(relative) || relative.Split(Path.DirectorySeparatorChar)[0] == "..",
                $"--archive {options.Archive.Name} is inside --data-dir, so it would be lost with the data. Put it on another volume");
        }
    }

    private static void CheckDiscovery(ServerOptions options, IReadOnlySet<string> set)
    {
        DiscoveryOptions discovery = options.Discovery;
        int ways = (set.Contains("initial-cluster") && options.InitialCluster.Length > 0 ? 1 : 0)
            + (options.DiscoverySrv.Length > 0 ? 1 : 0) + (discovery.Endpoints.Count > 0 ? 1 : 0);
        Require(
            ways <= 1,
            "multiple discovery or bootstrap flags are set. Choose one of \"initial-cluster\", \"discovery-endpoints\" or \"discovery-srv\"");
        Require(
            (discovery.Token.Length > 0) == (discovery.Endpoints.Count > 0), "both --discovery-token and --discovery-endpoints must be set");
        Require(
            options.DiscoveryFallback != "proxy" || options.ConfigFile.Length > 0,
            "v2 proxy is deprecated, and --discovery-fallback can't be configured as \"proxy\"");
    }

    private static void CheckCompaction(ServerOptions options)
    {
        try
        {
            _ = options.AutoCompaction;
        }
        catch (FormatException e)
        {
            throw new FlagException(e.Message);
        }
    }

    private static void CheckCluster(ServerOptions options)
    {
        try
        {
            InitialCluster.Of(options);
        }
        catch (FormatException e)
        {
            throw new FlagException($"error setting up initial cluster: {e.Message}");
        }
    }

    private static void CheckTls(ServerOptions options)
    {
        Require(
            options.TlsMaxVersion == SslProtocols.None || options.TlsMinVersion <= options.TlsMaxVersion,
            "min version (TLS1.3) is greater than max version (TLS1.2)");
        Require(
            options.TlsMinVersion != SslProtocols.Tls13 || options.CipherSuites.Count == 0,
            "cipher suites cannot be configured when only TLS1.3 is enabled");
        bool generates = (options.AutoTls && options.CertFile.Length == 0) || (options.PeerAutoTls && options.PeerCertFile.Length == 0);
        Require(!generates || options.SelfSignedCertValidityYears > 0, "selfSignedCertValidity is invalid,it should be greater than 0");
        // Otherwise every handshake would fail (dotnet/runtime#1979).
        Require(options.TlsMinVersion != SslProtocols.Tls13 || !OperatingSystem.IsMacOS(), "--tls-min-version: .NET cannot serve TLS1.3 on macOS");
        CheckIssuingCa(options);
        CheckClientTls(options);
        CheckPeerTls(options);
    }

    private static void CheckIssuingCa(ServerOptions options)
    {
        bool[] sources = [options.IssuingCa is not null, options.IssuingCaFile.Length > 0, options.AutoTls || options.CertFile.Length > 0];
        Require(sources.Count(isSet => isSet) <= 1, "--issuing-ca, --issuing-ca-file, and --cert-file or --auto-tls are mutually exclusive");
        Require(options.IssuingCaKeyFile.Length == 0 || options.IssuingCaFile.Length > 0, "--issuing-ca-key-file needs --issuing-ca-file");
        Require(options.IssuedCertHosts.Count == 0 || options.HasIssuingCa, "--issued-cert-hosts needs --issuing-ca or --issuing-ca-file");
        RequireFile("issuing-ca-file", options.IssuingCaFile);
        RequireFile("issuing-ca-key-file", options.IssuingCaKeyFile);
        foreach (string host in options.IssuedCertHosts)
        {
            Require(
                Uri.CheckHostName(host is ['*', '.', .. var domain] ? domain : host) != UriHostNameType.Unknown,
                $"--issued-cert-hosts takes names and addresses without a scheme or port, not \"{Redaction.OfValue(host)}\"");
        }
    }

    /// <summary>Like etcd, skips these checks if no client URL uses TLS.</summary>
    private static void CheckClientTls(ServerOptions options)
    {
        EtcdUrl? client = options.ListenClientUrls.Concat(options.ListenClientHttpUrls).FirstOrDefault(u => u.IsTls);
        bool hasCertificate = options.AutoTls || options.HasIssuingCa || (options.CertFile.Length > 0 && options.KeyFile.Length > 0);
        Require(
            client is null || hasCertificate, $"TLS key/cert (--cert-file, --key-file) must be provided for client url {client} with HTTPS scheme");
        bool metrics = options.ListenMetricsUrls.Any(u => u.IsTls);
        Require(!metrics || hasCertificate, "client TLS key/cert (--cert-file, --key-file) must be provided for metrics secure url");
        if (client is null && !metrics)
            return;

        RequirePair(options.CertFile, options.KeyFile);
        RequireFile("cert-file", options.CertFile);
        RequireFile("key-file", options.KeyFile);
        RequireFile("trusted-ca-file", options.TrustedCaFile);
        RequireFile("client-crl-file", options.ClientCrlFile);
    }

    private static void CheckPeerTls(ServerOptions options)
    {
        EtcdUrl? peer = options.ListenPeerUrls.FirstOrDefault(u => u.IsTls);
        Require(
            peer is null || options.PeerAutoTls || options.JoinSecret is not null || options.JoinSecretFile is not null
                || (options.PeerCertFile.Length > 0 && options.PeerKeyFile.Length > 0),
            $"TLS key/cert (--peer-cert-file, --peer-key-file) must be provided for peer url {peer} with HTTPS scheme");
        Require(
            !options.PeerAutoTls || options.PeerCertFile.Length > 0
                || (options.PeerTrustedCaFile.Length == 0 && options.PeerCertAllowedCns.Count == 0 && options.PeerCertAllowedHostnames.Count == 0),
            "--peer-auto-tls generates certificates that cannot be verified: "
            + "with --peer-trusted-ca-file, --peer-cert-allowed-cn or --peer-cert-allowed-hostname, set --peer-cert-file");
        RequirePair(options.PeerCertFile, options.PeerKeyFile);
        Require(
            (options.PeerClientCertFile.Length == 0) == (options.PeerClientKeyFile.Length == 0),
            "ClientKeyFile and ClientCertFile must both be present or both absent: key: "
            + $"{options.PeerClientKeyFile}, cert: {options.PeerClientCertFile}]");
        Require(
            options.PeerCertAllowedCns.Count == 0 || options.PeerCertAllowedHostnames.Count == 0,
            $"AllowedCNs and AllowedHostnames are mutually exclusive (cns=[{Quoted(options.PeerCertAllowedCns)}], "
            + $"hostnames=[{Quoted(options.PeerCertAllowedHostnames)}])");
        RequireFile("peer-cert-file", options.PeerCertFile);
        RequireFile("peer-key-file", options.PeerKeyFile);
        RequireFile("peer-trusted-ca-file", options.PeerTrustedCaFile);
        RequireFile("peer-client-cert-file", options.PeerClientCertFile);
        RequireFile("peer-client-key-file", options.PeerClientKeyFile);
        RequireFile("peer-crl-file", options.PeerCrlFile);
    }

    private static void RequirePair(string cert, string key) =>
        Require((cert.Length == 0) == (key.Length == 0), $"KeyFile and CertFile must both be present[key: {key}, cert: {cert}]");

    private static void RequireFile(string flag, string path)
    {
        try
        {
            Require(path.Length == 0 || PathExistence.IsFile(path), $"--{flag}: no such file: {path}");
        }
        catch (FileSystemException e)
        {
            Require(false, $"--{flag}: {e.Message}");
        }
    }

    internal static void Require(bool holds, string otherwise)
    {
        if (!holds)
            throw new FlagException(otherwise);
    }

    private static string Quoted(IReadOnlyList<string> words) => string.Join(' ', words.Select(w => $"\"{w}\""));
}
