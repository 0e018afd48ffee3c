using System.Data.Common;
using System.Globalization;
using System.Text.RegularExpressions;

namespace Etcd.Client;

/// <summary>Parses connection strings; see <see cref="EtcdClientOptions.Parse"/>.</summary>
internal static partial class ConnectionString
{
    private const string QuotingHint = "Put a value that contains ';' in quotes.";

    // Empty, or key=value. As in DbConnectionStringBuilder, a value is quoted, or neither starts nor ends with a quote.
    private const string Pair = """(?>[^=;]+=\s*(('[^']*')+|("[^"]*")+|(?!['"])[^;]*(?<!['"])))?\s*""";

    private delegate void Setter(EtcdClientOptions options, string value);

    private static readonly Dictionary<string, Setter> Setters = new(StringComparer.OrdinalIgnoreCase)
    {
        ["Endpoints"] = AddEndpoints,
        ["Endpoint"] = AddEndpoints,
        ["LoadBalancing"] = static (o, v) => o.LoadBalancing = LoadBalancing(v),
        ["Username"] = static (o, v) => o.Username = v,
        ["User"] = static (o, v) => o.Username = v,
        ["Password"] = static (o, v) => o.Password = v,
        ["PasswordFile"] = static (o, v) => o.PasswordFile = v,
        ["Token"] = static (o, v) => o.Token = v,
        ["TokenFile"] = static (o, v) => o.TokenFile = v,
        ["Namespace"] = static (o, v) => o.Namespace = v,
        ["Timeout"] = static (o, v) => o.Timeout = Time(v),
        ["ConnectTimeout"] = static (o, v) => o.ConnectTimeout = Time(v),
        ["KeepAliveInterval"] = static (o, v) => o.KeepAliveInterval = Time(v),
        ["KeepAliveTimeout"] = static (o, v) => o.KeepAliveTimeout = Time(v),
        ["HangTimeout"] = static (o, v) => o.HangTimeout = Time(v),
        ["ExactlyOnceWrites"] = static (o, v) => o.Retry.ExactlyOnceWrites = bool.Parse(v),
        ["MaxRetries"] = static (o, v) => o.Retry.MaxRetries = int.Parse(v, CultureInfo.InvariantCulture),
        ["BaseDelay"] = static (o, v) => o.Retry.BaseDelay = Time(v),
        ["MaxDelay"] = static (o, v) => o.Retry.MaxDelay = Time(v),
        ["AttemptTimeout"] = static (o, v) => o.Retry.AttemptTimeout = Time(v),
        ["WatchBufferEvents"] = static (o, v) => o.WatchBufferEvents = int.Parse(v, CultureInfo.InvariantCulture),
        ["WatchBufferBytes"] = static (o, v) => o.WatchBufferBytes = long.Parse(v, CultureInfo.InvariantCulture),
        ["EndpointSyncInterval"] = static (o, v) => o.EndpointSyncInterval = Time(v),
        ["RequireLeader"] = static (o, v) => o.RequireLeader = bool.Parse(v),
        ["MaxReceiveMessageSize"] = static (o, v) => o.MaxReceiveMessageSize = int.Parse(v, CultureInfo.InvariantCulture),
        ["MaxSendMessageSize"] = static (o, v) => o.MaxSendMessageSize = int.Parse(v, CultureInfo.InvariantCulture),
        ["LockHolder"] = static (o, v) => o.LockHolder = v,
        ["CaFile"] = static (o, v) => Tls(o).CaFile = v,
        ["CaData"] = static (o, v) => Tls(o).CaData = v,
        ["CertFile"] = static (o, v) => Tls(o).CertFile = v,
        ["KeyFile"] = static (o, v) => Tls(o).KeyFile = v,
        ["ServerName"] = static (o, v) => Tls(o).ServerName = v,
        ["SkipServerVerification"] = static (o, v) => Tls(o).SkipServerVerification = bool.Parse(v),
    };

    public static EtcdClientOptions Parse(string connectionString)
    {
        var options = new EtcdClientOptions();
        Apply(options, connectionString);
        return options;
    }

    public static void Apply(EtcdClientOptions options, string connectionString)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(connectionString);
        if (IsPairs(connectionString))
            ReadPairs(options, connectionString);
        else
            AddEndpoints(options, connectionString);
    }

    // A URI may contain '=', but only after its first ':' or '/'.
    private static bool IsPairs(string text)
    {
        int at = text.AsSpan().IndexOfAny('=', ':', '/');
        return at >= 0 && text[at] == '=';
    }

    // Errors quote no value and have no inner exception, which might: any value may be part of a password.
    private static void ReadPairs(EtcdClientOptions options, string text)
    {
        Match raw = RawPassword().Match(text);
        Group rawPair = raw.Groups["pair"];
        DbConnectionStringBuilder pairs;
        try
        {
            pairs = new DbConnectionStringBuilder { ConnectionString = text.Remove(rawPair.Index, rawPair.Length) };
        }
        catch (ArgumentException)
        {
            throw Malformed();
        }

        foreach (string key in pairs.Keys)
        {
            Setter set = Setters.GetValueOrDefault(key) ?? throw UnknownKey(key, text);
            try
            {
                set(options, (string)pairs[key]);
            }
            catch (Exception e) when (e is FormatException or OverflowException)
            {
                throw new FormatException($"The connection string has an invalid value for '{key}'.");
            }
        }

        if (raw.Success)
            options.Password = raw.Groups["password"].Value;
    }

    private static FormatException Malformed() => new($"The connection string must consist of key=value pairs separated by ';'. {QuotingHint}");

    // What looks like a key may be the rest of a secret, or a pair that lacks its '='.
    private static FormatException UnknownKey(string key, string text)
    {
        if (key.AsSpan().ContainsAny(';', ':', '@'))
            return Malformed();
        Match secret = SecretKey().Match(text);
        string problem = !secret.Success || text.AsSpan(0, secret.Index + secret.Length).Contains(key, StringComparison.OrdinalIgnoreCase)
            ? $"the unknown key '{key}'."
            : $"an unknown key after the password or token. {QuotingHint}";
        return new FormatException($"The connection string has {problem} Known keys: {string.Join(", ", Setters.Keys)}.");
    }

    // RawPassword=<p;w"x=1>, up to the last '>'. Only whole pairs may surround it, so it cannot start or end within a quoted value.
    [GeneratedRegex(
        $@"^({Pair};)*?\s*(?<pair>RawPassword=<(?<password>.*)>)\s*(;{Pair})*$",
        RegexOptions.IgnoreCase | RegexOptions.Singleline | RegexOptions.ExplicitCapture)]
    private static partial Regex RawPassword();

    [GeneratedRegex(@"(Password|Token)\s*=", RegexOptions.IgnoreCase)]
    private static partial Regex SecretKey();

    private static void AddEndpoints(EtcdClientOptions options, string list)
    {
        foreach (string part in list.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries))
            options.Endpoints.Add(TakeUser(options, part));
    }

    // etcd://user:password@host:2379
    private static string TakeUser(EtcdClientOptions options, string endpoint)
    {
        if (!endpoint.Contains('@', StringComparison.Ordinal) || !Uri.TryCreate(endpoint, UriKind.Absolute, out Uri? uri) || uri.UserInfo.Length == 0)
            return endpoint;
        string[] parts = uri.UserInfo.Split(':', 2);
        options.Username = Uri.UnescapeDataString(parts[0]);
        options.Password = parts.Length == 2 ? Uri.UnescapeDataString(parts[1]) : "";
        return $"{uri.Scheme}://{uri.Authority}{uri.PathAndQuery}";
    }

    // Enum.Parse would also accept numbers and lists.
    private static EtcdLoadBalancing LoadBalancing(string text) =>
        text.Equals(nameof(EtcdLoadBalancing.Nearest), StringComparison.OrdinalIgnoreCase) ? EtcdLoadBalancing.Nearest
        : text.Equals(nameof(EtcdLoadBalancing.RoundRobin), StringComparison.OrdinalIgnoreCase) ? EtcdLoadBalancing.RoundRobin
        : throw new FormatException();

    /// <summary>Seconds, or hh:mm:ss.</summary>
    private static TimeSpan Time(string text) => double.TryParse(text, CultureInfo.InvariantCulture, out double seconds)
        ? seconds < 0 ? Timeout.InfiniteTimeSpan : TimeSpan.FromSeconds(seconds)
        : TimeSpan.Parse(text, CultureInfo.InvariantCulture);

    private static EtcdTlsOptions Tls(EtcdClientOptions options) => options.Tls ??= new EtcdTlsOptions();
}
