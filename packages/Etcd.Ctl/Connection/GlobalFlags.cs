using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;

namespace Etcd.Ctl.Connection;

/// <summary>The flags that all commands take: the connection settings and the output format.</summary>
internal sealed class GlobalFlags
{
    public readonly Flag<IReadOnlyList<string>> Endpoints = Flag.Texts("endpoints", "endpoints to connect to", "127.0.0.1:2379");
    public readonly Flag<bool> Debug = Flag.Switch("debug", "log client activity to stderr");
    public readonly Flag<string> WriteOut = Flag.Text(
        "write-out", "output format (fields, json, protobuf, simple, table)", "simple", 'w', "fields", "json", "protobuf", "simple", "table");

    public readonly Flag<bool> Hex = Flag.Switch("hex", "show keys, values and IDs in hexadecimal");
    public readonly Flag<TimeSpan> DialTimeout = Flag.Duration("dial-timeout", "connection timeout", TimeSpan.FromSeconds(2));
    public readonly Flag<TimeSpan> CommandTimeout = Flag.Duration("command-timeout", "request timeout", TimeSpan.FromSeconds(5));
    public readonly Flag<TimeSpan> KeepAliveTime = Flag.Duration("keepalive-time", "idle time before a keepalive ping", TimeSpan.FromSeconds(2));
    public readonly Flag<TimeSpan> KeepAliveTimeout = Flag.Duration("keepalive-timeout", "timeout for keepalive pings", TimeSpan.FromSeconds(6));
    public readonly Flag<long> MaxRequestBytes = Flag.Number("max-request-bytes", "maximum request size in bytes (0 for 2 MiB)");
    public readonly Flag<long> MaxReceiveBytes = Flag.Number("max-recv-bytes", "maximum response size in bytes (0 for no limit)");
    public readonly Flag<bool> InsecureTransport =
        Flag.Switch("insecure-transport", "connect without TLS unless an endpoint or certificate flag requires it", isOn: true);
    public readonly Flag<bool> InsecureDiscovery = Flag.Switch("insecure-discovery", "accept non-TLS endpoints from SRV records", isOn: true);
    public readonly Flag<bool> SkipVerify = Flag.Switch("insecure-skip-tls-verify", "skip server certificate verification (unsafe: for tests only)");
    public readonly Flag<string> Certificate = Flag.Text("cert", "client certificate file");
    public readonly Flag<string> Key = Flag.Text("key", "client private key file");
    public readonly Flag<string> AuthoritiesData = Flag.Text("cacert-data", "CA bundle in base64, as make-ca prints it");
    public readonly Flag<string> Authorities = Flag.Text("cacert", "CA bundle for verifying server certificates");
    public readonly Flag<SecretValue> Token = Flag.Secret("auth-jwt-token", "JWT to authenticate with, instead of --user and --password");
    public readonly Flag<SecretValue> User = Flag.Secret("user", "name[:password] to authenticate with; prompts if the password is omitted");
    public readonly Flag<SecretValue> Password = Flag.Secret("password", "password to authenticate with; --user is then only the name");
    public readonly Flag<string> TokenFile =
        Flag.Text("token-file", "file with a token to authenticate with; read again when it is rotated; --user chooses among its users");
    public readonly Flag<string> DiscoveryDomain = Flag.Text("discovery-srv", "domain whose SRV records list the members", letter: 'd');
    public readonly Flag<string> DiscoveryName = Flag.Text("discovery-srv-name", "suffix of the service name in SRV discovery");

    /// <summary>Adds them to the program.</summary>
    public GlobalFlags(ProgramCommand program)
    {
        All =
        [
            Endpoints, Debug, WriteOut, Hex, DialTimeout, CommandTimeout, KeepAliveTime, KeepAliveTimeout, MaxRequestBytes, MaxReceiveBytes,
            InsecureTransport, InsecureDiscovery, SkipVerify, Certificate, Key, Authorities, AuthoritiesData, Token, User, Password, TokenFile,
            DiscoveryDomain, DiscoveryName,
        ];
        program.Add(All);
    }

    /// <summary>All of them.</summary>
    public IReadOnlyList<IFlag> All { get; }

    /// <summary>The global flags of an invocation's program.</summary>
    public static GlobalFlags Of(Invocation call) => ((EtcdctlCommand)call.Program).Global;
}
