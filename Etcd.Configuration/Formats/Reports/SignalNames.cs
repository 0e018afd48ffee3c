namespace Etcd.Configuration.Formats;

/// <summary>The names of the built-in signals in reports.</summary>
internal static class SignalNames
{
    public const string Http = "HTTP requests";

    /// <summary>
    /// The HTTP requests again, counted as failed if they are slow. It is a separate signal, so that streams and long polls do not
    /// hide 5xx responses.
    /// </summary>
    public const string SlowHttp = "Responses within 5 s";

    // The names by which a rollout declares changes in the two signals above as expected effects.
    public const string Errors = "errors";
    public const string Latency = "latency";

    // The remaining signals are in RolloutReport.Details. Except for Outgoing and Connections, they count only failures, and are
    // compared with the total of Http.
    public const string Refused = "4xx";
    public const string Redirected = "3xx";
    public const string Outgoing = "outgoing";
    public const string Connections = "connections";

    /// <summary>Each limit is twice the last.</summary>
    public static readonly (string Name, TimeSpan Limit)[] SlowerThan =
        [.. new[] { 100, 200, 400, 800, 1600, 3200 }.Select(static ms => ($"{ms} ms", TimeSpan.FromMilliseconds(ms)))];
}
