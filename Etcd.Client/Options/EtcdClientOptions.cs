using System.ComponentModel;
using System.Diagnostics.CodeAnalysis;
using Etcd.Protocol.Threading;

namespace Etcd.Client;

/// <summary>Options for a client. The client copies them when it is created; later changes have no effect on it.</summary>
/// <example>
/// <code>
/// var options = new EtcdClientOptions
/// {
///     Endpoints = { "https://etcd-0:2379", "https://etcd-1:2379", "https://etcd-2:2379" },
///     Username = "app",
///     Password = "secret",
///     Tls = new EtcdTlsOptions { CaFile = "/etc/etcd/ca.pem" },
/// };
/// await using var client = new EtcdClient(options);
/// </code>
/// </example>
public sealed class EtcdClientOptions
{
    /// <summary>
    /// The members' client addresses: http, https (or etcd, etcds), unix and unixs URIs, or host:port for http. Calls avoid those that fail; see
    /// <see cref="LoadBalancing"/>.
    /// </summary>
    [SuppressMessage("Usage", "CA2227:Collection properties should be read only", Justification = "Options are bound from configuration.")]
    public IList<string> Endpoints { get; set; } = [];

    /// <summary>Which healthy endpoints get the calls: the nearest ones (the default), or all of them round-robin.</summary>
    public EtcdLoadBalancing LoadBalancing { get; set; }

    /// <summary>
    /// The user name. With <see cref="Password"/> or <see cref="PasswordFile"/>, the client signs in, and renews its token when it
    /// expires. With an external token, the client acts as this user, who must be named by a rule that matches the token. Members
    /// that do not support this choice refuse it.
    /// </summary>
    public string? Username { get; set; }

    /// <summary>The user's password.</summary>
    [PasswordPropertyText(true)]
    public string? Password { get; set; }

    /// <summary>
    /// A file with the user's password; use it instead of <see cref="Password"/>. It is read at every sign-in. If it is unreadable or its
    /// password is refused, the client tries the last password that worked.
    /// </summary>
    /// <remarks>The file is UTF-8, or UTF-16 with a byte order mark. Trailing line breaks are ignored.</remarks>
    public string? PasswordFile { get; set; }

    /// <summary>A token to send, such as a JWT; use it instead of <see cref="Password"/>.</summary>
    [PasswordPropertyText(true)]
    public string? Token { get; set; }

    /// <summary>
    /// A file with a token, such as that of a Kubernetes service account; use it instead of <see cref="Token"/>. It is read again before the
    /// token expires, and after a member refuses it.
    /// </summary>
    public string? TokenFile { get; set; }

    /// <summary>
    /// Returns a token; use it instead of <see cref="Token"/>. Called before the first call, after a member refuses the last token, and
    /// repeatedly once half of a JWT's life is over.
    /// If it throws or exceeds <see cref="Timeout"/> (a minute if that is infinite), the calls that have not yet timed out fail with
    /// <see cref="EtcdAuthException"/>.
    /// </summary>
    public Func<CancellationToken, ValueTask<string>>? TokenProvider { get; set; }

    /// <summary>
    /// A prefix for all keys. The client adds it to requests and removes it from responses, so callers only see keys below it. None by default.
    /// </summary>
    public string? Namespace { get; set; }

    /// <summary>TLS options for https endpoints; null (the default) to trust the system's CAs and send no client certificate.</summary>
    public EtcdTlsOptions? Tls { get; set; }

    /// <summary>The default timeout for a call, including all retries. The default is 15 seconds.</summary>
    public TimeSpan Timeout { get; set; } = TimeSpan.FromSeconds(15);

    /// <summary>The timeout for establishing a connection. The default is 2 seconds.</summary>
    public TimeSpan ConnectTimeout { get; set; } = TimeSpan.FromSeconds(2);

    /// <summary>
    /// How long a connection with active calls may be silent before the client pings the server. The default is 6 seconds;
    /// <see cref="System.Threading.Timeout.InfiniteTimeSpan"/> for no pings. Members close connections that ping more often than every 5 seconds, or
    /// than their --grpc-keepalive-min-time.
    /// </summary>
    public TimeSpan KeepAliveInterval { get; set; } = TimeSpan.FromSeconds(6);

    /// <summary>
    /// How long to wait for the response to a ping before the connection counts as lost. The default is 4 seconds: with the interval before it, a call to a
    /// member that hangs still has time to try another one.
    /// </summary>
    public TimeSpan KeepAliveTimeout { get; set; } = TimeSpan.FromSeconds(4);

    /// <summary>
    /// With several endpoints: how long one with open calls may send nothing before calls, watches and renewals move to another. Halfway
    /// through, the client sends a health check, so slow calls and quiet watches stay where they are. The default is 1.5 seconds;
    /// <see cref="System.Threading.Timeout.InfiniteTimeSpan"/> for no health checks, in which case all endpoints count as equally near.
    /// </summary>
    public TimeSpan HangTimeout { get; set; } = TimeSpan.FromSeconds(1.5);

    /// <summary>
    /// How often to replace the endpoints with the client URLs that the members advertise; null (the default) for never. The advertised URLs must be
    /// reachable from this client.
    /// </summary>
    public TimeSpan? EndpointSyncInterval { get; set; }

    /// <summary>
    /// Whether a member without a leader must refuse calls immediately, so that they go to another member. False by default, as such a member can
    /// still serve serializable reads. Watches and keep-alives require a leader unless configured otherwise.
    /// </summary>
    public bool RequireLeader { get; set; }

    /// <summary>The maximum size of a response, in bytes; null (the default) for no limit.</summary>
    public int? MaxReceiveMessageSize { get; set; }

    /// <summary>
    /// The maximum size of a request, in bytes; null for no limit. A larger request fails without being sent. The default is 100 MiB. The
    /// server's limit is usually much lower: its --max-request-bytes is 1.5 MiB by default. Does not apply to watches and lease renewals.
    /// </summary>
    public int? MaxSendMessageSize { get; set; } = 100 * 1024 * 1024;

    /// <summary>Retry options.</summary>
    public EtcdRetryOptions Retry { get; set; } = new();

    /// <summary>
    /// The number of events that a watch buffers for a slow reader. The default is 8192. See <see cref="EtcdWatchOptions.BufferEvents"/>.
    /// </summary>
    public int WatchBufferEvents { get; set; } = 8192;

    /// <summary>
    /// The number of bytes that a watch buffers for a slow reader. The default is 16 MiB. See <see cref="EtcdWatchOptions.BufferBytes"/>.
    /// </summary>
    public long WatchBufferBytes { get; set; } = 16 * 1024 * 1024;

    /// <summary>
    /// The value of this client's lock keys, which tells operators who holds a lock. Null (the default) for the service, host, process ID and time of
    /// the request; empty to store nothing. At most 1,024 characters. Everyone who may take a lock can read its value.
    /// </summary>
    public string? LockHolder { get; set; }

    /// <summary>The clock for lease renewals, lock timeouts and, unless it is an EtcdTestClock, retry delays. The default is the system's.</summary>
    public TimeProvider TimeProvider { get; set; } = TimeProvider.System;

    /// <summary>
    /// Parses a connection string: either <c>Endpoints=http://a:2379,http://b:2379;Username=..;Password=..;Namespace=..</c>, with this type's
    /// property names as keys, or a plain list of URIs, one of which may contain user and password.
    /// </summary>
    /// <remarks>
    /// Quote a value that contains ';'. A template that cannot escape its password can use <c>RawPassword=&lt;...&gt;</c>, which takes
    /// everything up to the last '&gt;' literally.
    /// </remarks>
    /// <exception cref="FormatException">A key is unknown or a value is malformed.</exception>
    public static EtcdClientOptions Parse(string connectionString) => ConnectionString.Parse(connectionString);

    /// <summary>Applies a connection string to these options; see <see cref="Parse"/>. Its endpoints are added to the existing ones.</summary>
    /// <exception cref="FormatException">A key is unknown or a value is malformed.</exception>
    public void ApplyConnectionString(string connectionString) => ConnectionString.Apply(this, connectionString);

    /// <summary>Checks that the options are valid.</summary>
    /// <exception cref="ArgumentException">The options are invalid; the message lists every problem.</exception>
    public void Validate()
    {
        IReadOnlyList<string> problems = FindProblems();
        if (problems.Count != 0)
            throw new ArgumentException("The options of the etcd client are invalid: " + string.Join(" ", problems));
    }

    /// <summary>Lists all problems with the options; empty if they are valid.</summary>
    public IReadOnlyList<string> FindProblems()
    {
        var problems = new List<string>();
        if (Endpoints is null || Endpoints.Count == 0)
            problems.Add("Endpoints is empty: add at least one, such as http://localhost:2379.");
        problems.AddRange(EndpointAddress.FindProblems(Endpoints ?? []));
        CheckCredentials(problems);
        CheckTimes(problems);
        if (!Enum.IsDefined(LoadBalancing))
            problems.Add("LoadBalancing must be Nearest or RoundRobin.");
        if (WatchBufferEvents < 1 || WatchBufferBytes < 1)
            problems.Add("WatchBufferEvents and WatchBufferBytes must be positive.");
        if (MaxReceiveMessageSize is < 1 || MaxSendMessageSize is < 1)
            problems.Add("MaxReceiveMessageSize and MaxSendMessageSize must be positive.");
        if (LockHolder is { Length: > 1024 })
            problems.Add("LockHolder must not be longer than 1,024 characters.");
        if (TimeProvider is null)
            problems.Add("TimeProvider is null.");
        if (Retry is null)
            problems.Add("Retry is null.");
        Retry?.Check(problems);
        Tls?.Check(problems);
        if (Tls?.CaData is not null && Endpoints?.Any(EndpointAddress.LacksScheme) == true)
            problems.Add("Tls.CaData is set, but an endpoint without a scheme would not use TLS. Write https://host:port.");
        if (Tls?.CaData is not null && Endpoints?.Any(static e => e?.TrimStart().StartsWith("http://", StringComparison.OrdinalIgnoreCase) == true) == true)
            problems.Add("Tls.CaData is set, but an http:// endpoint would not use TLS. Write https://host:port, or remove the CA.");
        return problems;
    }

    internal static bool IsTimeout(TimeSpan value) => value > TimeSpan.Zero || value == System.Threading.Timeout.InfiniteTimeSpan;

    internal EtcdClientOptions Copy()
    {
        var copy = (EtcdClientOptions)MemberwiseClone();
        copy.Endpoints = [.. Endpoints];
        copy.ConnectTimeout = ConnectTimeout.ForInt32();
        copy.KeepAliveInterval = KeepAliveInterval.ForInt32();
        copy.KeepAliveTimeout = KeepAliveTimeout.ForInt32();
        copy.Retry = Retry.Copy();
        copy.Retry.AttemptTimeout = Retry.AttemptTimeout.ForTimer();
        copy.Tls = Tls?.Copy();
        return copy;
    }

    private void CheckCredentials(List<string> problems)
    {
        bool hasPassword = (Password ?? PasswordFile) is not null;
        int ways = (hasPassword ? 1 : 0) + (Token is null ? 0 : 1) + (TokenFile is null ? 0 : 1) + (TokenProvider is null ? 0 : 1);
        if (Username is null ? hasPassword : ways == 0)
            problems.Add("Set both Username and Password (or PasswordFile), or neither. Only a token can replace the password.");
        // A URI such as http://app@host has an empty password.
        if (Password is { Length: > 0 } && PasswordFile is not null)
            problems.Add("Password and PasswordFile are mutually exclusive: set only one of them.");
        if (PasswordFile is { Length: 0 })
            problems.Add("PasswordFile is empty.");
        if (Username is { Length: 0 })
            problems.Add("Username is empty.");
        if (TokenFile is { Length: 0 })
            problems.Add("TokenFile is empty.");
        // A token passed as the file's path would leak, because error messages name the file.
        if (TokenLifetime.Of(TokenFile) is not null)
            problems.Add("TokenFile must be a path, not the token itself.");
        if (ways > 1)
            problems.Add("Password (or PasswordFile), Token, TokenFile and TokenProvider are mutually exclusive: set only one of them.");
    }

    private void CheckTimes(List<string> problems)
    {
        if (!IsTimeout(Timeout))
            problems.Add("Timeout must be positive, or infinite.");
        if (!IsTimeout(ConnectTimeout))
            problems.Add("ConnectTimeout must be positive, or infinite.");
        if (KeepAliveInterval != System.Threading.Timeout.InfiniteTimeSpan && KeepAliveInterval < TimeSpan.FromSeconds(1))
            problems.Add("KeepAliveInterval must be at least a second, or infinite.");
        if (KeepAliveTimeout < TimeSpan.FromSeconds(1))
            problems.Add("KeepAliveTimeout must be at least a second.");
        if (HangTimeout != System.Threading.Timeout.InfiniteTimeSpan && HangTimeout is { TotalMilliseconds: < 100 } or { TotalDays: > 1 })
            problems.Add("HangTimeout must be between 100 ms and a day, or infinite.");
        if (EndpointSyncInterval is { } interval && interval < TimeSpan.FromSeconds(1))
            problems.Add("EndpointSyncInterval must be at least a second.");
    }
}
