namespace Etcd.Configuration.Formats;

/// <summary>The names of the built-in signals in reports.</summary>
internal static class SignalNames
{
    public const string Http = "HTTP requests";

    /// <summary>The same requests again, failed if they are slow. Apart from the others, so that streams and long polls hide no 5xx.</summary>
    public const string SlowHttp = "Responses within 5 s";

    // The effects of those two.
    public const string Errors = "errors";
    public const string Latency = "latency";

    // The rest is in RolloutReport.Details. All but Outgoing and Connections count only the requests of Http that they apply to, as failed.
    public const string Refused = "4xx";
    public const string Redirected = "3xx";
    public const string Outgoing = "outgoing";
    public const string Connections = "connections";

    /// <summary>Each limit is twice the last.</summary>
    public static readonly (string Name, TimeSpan Limit)[] SlowerThan =
        [.. new[] { 100, 200, 400, 800, 1600, 3200 }.Select(static ms => ($"{ms} ms", TimeSpan.FromMilliseconds(ms)))];
}
