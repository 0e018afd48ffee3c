using Etcd.Configuration.Formats;

namespace Etcd.Configuration.Management;

/// <summary>One way in which calls can go wrong, and how to read it from a report.</summary>
/// <param name="Title">The name of the calls in messages.</param>
/// <param name="Effect">Its name in <see cref="EtcdRolloutOptions.ExpectedEffects"/>.</param>
/// <param name="Read">Reads the calls, of which those that went wrong count as failed.</param>
internal sealed record Signal(string Title, string Effect, Func<RolloutReport, SignalReport> Read)
{
    public const string Errors = SignalNames.Errors;
    public const string Traffic = "traffic";
    public const string Latency = SignalNames.Latency;

    public static readonly string[] Effects =
        [Errors, SignalNames.Refused, SignalNames.Redirected, Latency, Traffic, SignalNames.Outgoing, SignalNames.Connections, "work"];

    private static readonly Signal[] Secondary =
    [
        ShareOfRequests(SignalNames.Refused, "got 4xx", SignalNames.Refused),
        ShareOfRequests(SignalNames.Redirected, "were redirected", SignalNames.Redirected),
        // The baseline uses half the limit, so that a latency just below a limit does not count when it barely crosses
        // it.
        .. SignalNames.SlowerThan.Skip(1)
            .Zip(SignalNames.SlowerThan, static (limit, half) => ShareOfRequests(Latency, $"took over {limit.Name}", limit.Name) with
            {
                ReadReference = Share(half.Name),
                NeedsBaseline = limit != SignalNames.SlowerThan[^1],
            }).Reverse(),
        new("Outgoing requests", SignalNames.Outgoing, Detail(SignalNames.Outgoing)) { IsError = false },

        // A load balancer's TCP probes fail every TLS handshake.
        new("Attempts to connect", SignalNames.Connections, Detail(SignalNames.Connections)) { IsError = false, NeedsBaseline = true },
    ];

    /// <summary>Reads the baseline that the signal is compared with.</summary>
    public Func<RolloutReport, SignalReport> ReadReference { get; init; } = Read;

    /// <summary>Its key in <see cref="RolloutReport.Work"/>, if it has one.</summary>
    public string Work { get; init; } = "";

    public string Verb { get; init; } = "failed";

    /// <summary>
    /// False for outcomes that a healthy service has too, such as redirects. Only a lasting jump in those counts.
    /// </summary>
    public bool IsError { get; init; } = true;

    /// <summary>
    /// Whether it may be normal for all of a service's calls to go wrong in this way, so that only a comparison can
    /// tell.
    /// </summary>
    public bool NeedsBaseline { get; init; }

    /// <summary>Whether its calls count as the service's traffic. Other signals count the same calls again.</summary>
    public bool IsTraffic { get; init; }

    public static IEnumerable<Signal> Of(IReadOnlyList<RolloutReport> reports) =>
    [
        .. reports.SelectMany(static r => r.Signals.Keys).Distinct().Order(StringComparer.Ordinal).Select(static name =>
            new Signal(
                name, name switch { SignalNames.Http => Errors, SignalNames.SlowHttp => Latency, _ => name }, r => r.Signals.GetValueOrDefault(name))
            {
                IsTraffic = name != SignalNames.SlowHttp,
            }),
        .. reports.SelectMany(static r => r.Work?.Keys ?? []).Distinct()
            .Select(static work => new Signal($"Runs of {work}", "work", Detail(work)) { IsTraffic = true, Work = work }),
        .. Secondary,
    ];

    private static Signal ShareOfRequests(string effect, string verb, string name) =>
        new(SignalNames.Http, effect, Share(name)) { Verb = verb, IsError = false };

    private static Func<RolloutReport, SignalReport> Detail(string name) => report => report.Details?.GetValueOrDefault(name) ?? default;

    private static Func<RolloutReport, SignalReport> Share(string name) => report =>
        report.Details?.GetValueOrDefault(name) is { } some && report.Signals.GetValueOrDefault(SignalNames.Http) is var all
            ? new(all.Current with { Failed = some.Current.Failed }, all.Candidate with { Failed = some.Candidate.Failed })
            : default;
}
