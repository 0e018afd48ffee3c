using System.Net.Security;
using System.Security.Authentication;
using Etcd.Server.Api.Http;
using Etcd.Server.Diagnostics;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting.Flags;

/// <summary>Parses flag values. Invalid values throw a <see cref="FormatException"/>, with etcd's text where etcd has one.</summary>
internal static class FlagValues
{
    // Timers of .NET throw above 49 days, and its HTTP handler above 24. Centuries overflow a timestamp.
    private static readonly TimeSpan WaitMax = TimeSpan.FromDays(24);

    /// <summary>Parses a boolean like Go.</summary>
    public static bool Bool(string text) => text switch
    {
        "1" or "t" or "T" or "true" or "TRUE" or "True" => true,
        "0" or "f" or "F" or "false" or "FALSE" or "False" => false,
        _ => throw new FormatException("it must be true or false"),
    };

    public static int Number(string text, int min, int max) => (int)GoInteger.Parse(text, min, max);

    /// <summary>Parses a number for which this server has a lower maximum than etcd; larger values are reduced to it.</summary>
    public static int NumberAtMost(string text, int min, int most) => (int)GoInteger.ParseAtMost(text, min, most);

    /// <summary>Parses a duration that a timer waits for. People write years to mean "forever"; these are reduced to what a timer takes.</summary>
    public static TimeSpan Wait(string text) => GoDuration.Parse(text) is var given && given < WaitMax ? given : WaitMax;

    public static string NotEmpty(string text) => text.Length > 0 ? text : throw new FormatException("it must not be empty");

    /// <summary>Splits a comma-separated list.</summary>
    public static IReadOnlyList<string> Words(string text) =>
        [.. text.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)];

    /// <summary>Parses URLs to which sockets can be bound.</summary>
    public static IReadOnlyList<EtcdUrl> Bindable(string text)
    {
        IReadOnlyList<EtcdUrl> urls = EtcdUrl.ParseList(text);
        foreach (EtcdUrl url in urls)
            url.CheckBindable();

        return urls;
    }

    /// <summary>Like <see cref="Bindable"/>, but allows an empty text.</summary>
    public static IReadOnlyList<EtcdUrl> BindableIfAny(string text) => text.Length == 0 ? [] : Bindable(text);

    public static InitialClusterState ClusterStart(string text) => text switch
    {
        "new" => InitialClusterState.New,
        "existing" => InitialClusterState.Existing,
        _ => throw new FormatException($"unexpected clusterState \"{text}\""),
    };

    /// <summary>Parses CORS origins.</summary>
    public static IReadOnlySet<string> Origins(string text) => text switch
    {
        "" or "*" => AccessRules.Everything,
        AccessRules.Local => new HashSet<string>(StringComparer.Ordinal) { text },
        _ => EtcdUrl.ParseList(text).Select(u => u.Text).ToHashSet(StringComparer.Ordinal),
    };

    /// <summary>Parses a TLS version; None if empty.</summary>
    public static SslProtocols TlsVersion(string text) => text switch
    {
        "" => SslProtocols.None,
        "TLS1.2" => SslProtocols.Tls12,
        "TLS1.3" => SslProtocols.Tls13,
        _ => throw new FormatException($"unexpected TLS version \"{text}\" (must be one of: TLS1.2, TLS1.3)"),
    };

    /// <summary>Parses a cipher suite by its Go name.</summary>
    public static TlsCipherSuite CipherSuite(string name)
    {
        if (OperatingSystem.IsWindows())
            throw new FormatException("Windows does not let a program choose cipher suites");

        // Go has shorter aliases for two of them.
        string whole = name.EndsWith("_CHACHA20_POLY1305", StringComparison.Ordinal) ? name + "_SHA256" : name;
        return whole.StartsWith("TLS_", StringComparison.Ordinal) && Enum.TryParse(whole, out TlsCipherSuite suite)
            ? suite
            : throw new FormatException($"unexpected TLS cipher suite \"{name}\"");
    }

    /// <summary>Parses a minimum log level by its zap name.</summary>
    public static LogLevel Level(string text) => text switch
    {
        "debug" or "DEBUG" => LogLevel.Debug,
        "info" or "INFO" => LogLevel.Information,
        "warn" or "WARN" => LogLevel.Warning,
        "error" or "ERROR" => LogLevel.Error,
        "dpanic" or "DPANIC" or "panic" or "PANIC" or "fatal" or "FATAL" => LogLevel.Critical,
        _ => throw new FormatException($"unrecognized level: \"{text}\""),
    };

    public static LogFormat Format(string text) => text switch
    {
        "json" => LogFormat.Json,
        "console" => LogFormat.Console,
        _ => throw new FormatException($"unknown log format \"{text}\""),
    };

    /// <summary>
    /// Parses a timeout for connections between members. Like etcd, raises it to the default at least, because heartbeats come at a third of that.
    /// </summary>
    public static TimeSpan PeerTimeout(string text)
    {
        TimeSpan given = GoDuration.Parse(text);
        var least = TimeSpan.FromMilliseconds(Primitives.Limits.PeerStreamTimeoutMilliseconds);
        return given < least ? least : given;
    }
}
