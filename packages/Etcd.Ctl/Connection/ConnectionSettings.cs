using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.Ctl.Cluster.Restores;
using Etcd.Ctl.Utility.Mirror;
using Etcd.Server.Primitives;
using Etcd.Server.Tls.Trust;

namespace Etcd.Ctl.Connection;

/// <summary>The connection settings from the global flags.</summary>
internal sealed class ConnectionSettings
{
    private const long RequestBytesDefault = 2 * 1024 * 1024;

    private readonly bool _hasTls;

    private ConnectionSettings(IReadOnlyList<string> endpoints, bool hasTls, EtcdClientOptions options, long requestBytesMax)
    {
        Endpoints = endpoints;
        _hasTls = hasTls;
        Options = options;
        RequestBytesMax = requestBytesMax;
        options.Endpoints = [.. endpoints.Select(AddressOf)];
    }

    /// <summary>The endpoints as they were given.</summary>
    public IReadOnlyList<string> Endpoints { get; }

    /// <summary>The client's options.</summary>
    public EtcdClientOptions Options { get; }

    /// <summary>The length of the longest request.</summary>
    public long RequestBytesMax { get; }

    /// <summary>Reads the flags.</summary>
    /// <exception cref="CommandFailedException">They contradict each other, or name what does not exist.</exception>
    public static ConnectionSettings Of(Invocation call, CancellationToken cancellation = default)
    {
        var flags = GlobalFlags.Of(call);
        if (!flags.WriteOut.Choices.Contains(call.Get(flags.WriteOut)))
            throw new CommandFailedException(ExitCodes.BadFeature, "unsupported output format");

        EtcdTlsOptions? tls = TlsOf(call, flags);
        // restore may also connect to S3, and make-mirror to a cluster without a named CA.
        if (tls is { CaFile: not null } or { CaData: not null } or { SkipServerVerification: true }
            && call.Get(flags.Endpoints).Any(e => !e.StartsWith("http://", StringComparison.Ordinal))
            && call is { Program: EtcdctlCommand { OwnsProcess: true }, Command: not (RestoreCommand or MakeMirrorCommand) })
        {
            SystemRoots.Skip();
        }

        long requestBytes = call.Get(flags.MaxRequestBytes);
        var options = new EtcdClientOptions
        {
            Tls = tls,
            Timeout = call.Get(flags.CommandTimeout) is { Ticks: > 0 } timeout ? timeout : ZeroTimeoutOf(call.Command),
            KeepAliveInterval = GoClientTimes.KeepAliveInterval(call.Get(flags.KeepAliveTime)),
            KeepAliveTimeout = GoClientTimes.KeepAliveTimeout(call.Get(flags.KeepAliveTimeout)),
            MaxSendMessageSize = null,
            MaxReceiveMessageSize = call.Get(flags.MaxReceiveBytes) is > 0 and <= int.MaxValue and var receive ? (int)receive : null,
        };
        Credentials.Apply(call, flags, options);
        IReadOnlyList<string> endpoints = SrvDiscovery.Find(call, flags, cancellation);
        endpoints = endpoints.Count > 0 ? endpoints : [.. call.Get(flags.Endpoints).Select(e => e.Trim())];
        // Go dials all endpoints at once. Here, only the client's own timeout would get past a silent one.
        if (call.Get(flags.DialTimeout) > TimeSpan.Zero || endpoints.Count == 1)
            options.ConnectTimeout = GoClientTimes.DialTimeout(call.Get(flags.DialTimeout));

        var settings = new ConnectionSettings(endpoints, tls is not null, options, requestBytes > 0 ? requestBytes : RequestBytesDefault);
        return options.FindProblems() is [] ? settings : throw Refusals.BadArguments(
            string.Join(' ', options.FindProblems()).Replace("Tls.CaData", call.NameOf(flags.AuthoritiesData), StringComparison.Ordinal));
    }

    /// <summary>The address that the client connects to.</summary>
    public string AddressOf(string endpoint) => AddressOf(endpoint, _hasTls);

    /// <summary>
    /// The address that a client connects to. Without a scheme, it has TLS if a flag asks for TLS; without a host, it is this machine's.
    /// </summary>
    /// <param name="endpoint">The endpoint as it was given.</param>
    /// <param name="hasTls">Whether a flag asks for TLS.</param>
    public static string AddressOf(string endpoint, bool hasTls)
    {
        int scheme = endpoint.IndexOf("://", StringComparison.Ordinal);
        int host = scheme < 0 ? 0 : scheme + 3;
        string whole = endpoint.AsSpan(host).StartsWith(':') ? endpoint.Insert(host, "127.0.0.1") : endpoint;
        return hasTls && scheme < 0 && !endpoint.StartsWith("unix", StringComparison.Ordinal) ? "https://" + whole : whole;
    }

    private static EtcdTlsOptions? TlsOf(Invocation call, GlobalFlags flags)
    {
        (string? certificate, string? key, string? authorities) =
            (FileOf(call, flags.Certificate), FileOf(call, flags.Key), FileOf(call, flags.Authorities));
        string domain = call.Get(flags.InsecureDiscovery) ? "" : call.Get(flags.DiscoveryDomain);
        string? inline = FileOf(call, flags.AuthoritiesData);
        bool asks = (certificate ?? key ?? authorities ?? inline) is not null || domain.Length > 0
            || !call.Get(flags.InsecureTransport) || call.Get(flags.SkipVerify);
        if (!asks)
            return null;

        CertificateFiles.Check(call, flags.Certificate, certificate, flags.Key, key, flags.Authorities, authorities);
        return new EtcdTlsOptions
        {
            CertFile = certificate,
            KeyFile = key,
            CaFile = authorities,
            CaData = inline,
            ServerName = domain.Length > 0 ? domain : null,
            SkipServerVerification = call.Get(flags.SkipVerify),
        };
    }

    private static string? FileOf(Invocation call, CommandLine.Parsing.Flag<string> flag) => (call.Get(flag), call.Has(flag)) switch
    {
        ("", true) => throw Refusals.BadArguments($"empty string is passed to --{flag.LongName} option"),
        ("", false) => null,
        (string file, _) => file,
    };

    /// <summary>In etcd's etcdctl, a timeout of zero has already expired, but these commands do not apply it.</summary>
    private static TimeSpan ZeroTimeoutOf(ConsoleCommand command) => (command.Parent?.Name, command.Name)
        is (_, "lock" or "elect" or "watch" or "txn" or "make-mirror") or ("user" or "role", _) or ("lease", "list" or "timetolive" or "keep-alive")
        ? Timeout.InfiniteTimeSpan
        : TimeSpan.FromTicks(1);
}
