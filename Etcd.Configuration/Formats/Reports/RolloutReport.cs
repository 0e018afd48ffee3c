using System.Collections.ObjectModel;
using System.Text.Json.Serialization;

namespace Etcd.Configuration.Formats;

[JsonConverter(typeof(JsonStringEnumConverter<CandidateState>))]
internal enum CandidateState
{
    /// <summary>It passed validation, and is not in use.</summary>
    Valid,

    /// <summary>It is in use.</summary>
    Running,

    /// <summary>The candidate failed validation, or the provider has withdrawn it. This is final for the rollout.</summary>
    Refused,
}

/// <summary>The part of a provider's status report that describes its participation in rollouts.</summary>
/// <param name="Provider">The ID by which a driver chooses it. A restarted instance has a new one.</param>
internal sealed record RolloutReport(string Provider)
{
    private static readonly string ThisProcess = Guid.NewGuid().ToString("N")[..8];

    /// <summary>Tells apart replicas that share an instance name.</summary>
    public string? Process { get; init; }

    /// <summary>Why it cannot take part; null if it can.</summary>
    public string? Obstacle { get; init; }

    /// <summary>The rollout that it has validated, if any.</summary>
    public string? Id { get; init; }

    public CandidateState State { get; init; }

    /// <summary>Why it refuses the candidate.</summary>
    public string? Reason { get; init; }

    /// <summary>Whether the candidate changes no value that the application sees, for example because all its keys are overridden here.</summary>
    public bool IsUnaffected { get; init; }

    /// <summary>
    /// The candidate's keys that this provider selects but has not tried; null if the provider cannot tell. Until the
    /// candidate runs, only overridden keys are listed. A report's size is bounded: if there are too many keys, the empty key
    /// stands for all that are not listed.
    /// </summary>
    public IReadOnlyDictionary<string, EtcdSettingEffect>? Untried { get; init; }

    /// <summary>One of a running candidate's keys whose old value startup code has read; null if there is none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? ReadAtStartup { get; init; }

    /// <summary>
    /// The number of health samples that a canary or control has taken. Each sample is newer than the state in the same report.
    /// </summary>
    public long Sample { get; init; }

    /// <summary>The health checks that are worse than they were before the candidate.</summary>
    public IReadOnlyList<string> WorseChecks { get; init; } = [];

    /// <summary>Whether a health check failed before the candidate.</summary>
    public bool WasUnhealthy { get; init; }

    public IReadOnlyDictionary<string, SignalReport> Signals { get; init; } = ReadOnlyDictionary<string, SignalReport>.Empty;

    /// <summary>
    /// The signals that do not count as the instance's calls. A sample has it even if it is empty, because the driver of release 0.4.0
    /// judges fewer signals for a canary without it.
    /// </summary>
    public IReadOnlyDictionary<string, SignalReport>? Details { get; init; }

    /// <summary>For each signal that had steady traffic before a canary got the candidate, its calls per second.</summary>
    public IReadOnlyDictionary<string, CallRate>? Rates { get; init; }

    /// <summary>What has become worse in single routes and in the log; null for nothing.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<Symptom>? Symptoms { get; init; }

    /// <summary>The routes that look worse with the candidate, whether or not that is significant on this instance; null for none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<SuspectRoute>? SuspectRoutes { get; init; }

    /// <summary>The host's elections, schedules and partitions, and whether each runs here; null without a host.</summary>
    public IReadOnlyDictionary<string, bool>? Work { get; init; }

    /// <summary>Whether its host is shutting down. After a failure, the candidate is also refused.</summary>
    public bool IsStopping { get; init; }

    /// <summary>Whether its host has endpoints other than probes.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingDefault)]
    public bool ServesCalls { get; init; }

    /// <summary>What a canary cannot judge, each as text that follows "Not judged in SERVICE:"; null for nothing.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public IReadOnlyList<string>? Unseen { get; init; }

    /// <summary>The routes that have had too few calls with the candidate to be judged; null for none.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public QuietRoutes? QuietRoutes { get; init; }

    /// <summary>The rollout whose candidate the process started with; null if there is none, or once its values are stored.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? StartedWith { get; init; }

    /// <summary>Why an instance that started with the candidate is not ready yet; null once it is.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? NotReady { get; init; }

    /// <summary>In a rollout by restart, what identifies the application's code.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public string? Build { get; init; }

    /// <summary>What is usual for a control, until a rollout by restart is <see cref="RestartOffer.IsOpen">open</see>.</summary>
    [JsonIgnore(Condition = JsonIgnoreCondition.WhenWritingNull)]
    public HostBaseline? Baseline { get; init; }

    /// <summary>The rollout whose candidate the process started with, if that has ended without a commit; otherwise null.</summary>
    [JsonIgnore]
    public string? AbandonedStart => IsFinal || (Id == StartedWith && State == CandidateState.Running) ? null : StartedWith;

    /// <summary>Whether a process that has failed left this report behind.</summary>
    [JsonIgnore]
    public bool IsFinal => IsStopping && State == CandidateState.Refused;

    public static RolloutReport Of(string provider) => new(provider) { Process = ThisProcess };
}

/// <param name="Current">The calls with the current settings, from up to a minute before the rollout.</param>
/// <param name="Candidate">The calls with the candidate.</param>
internal readonly record struct SignalReport(CallCounts Current, CallCounts Candidate);

/// <summary>
/// A regression that an instance has detected itself, because a report is too small for all the data that it compares.
/// </summary>
/// <param name="Subject">What is worse, such as a route.</param>
/// <param name="Effect">The name by which a rollout can declare this an expected effect.</param>
/// <param name="Evidence">The measurements, as text that follows the subject in a message.</param>
/// <param name="IsObjection">
/// Whether the application reacted to the change itself, for example by logging an error. That fails the stage immediately.
/// </param>
/// <param name="IsTentative">Whether it may still be a spike. A tentative symptom only keeps the stage from ending.</param>
/// <param name="HasEnded">Whether it only shows in earlier calls.</param>
internal sealed record Symptom(
    string Subject, string Effect, string Evidence, bool IsObjection = false, bool IsTentative = false, bool HasEnded = false);

/// <param name="Route">Its method and template.</param>
/// <param name="Effect">The kind of problem, as in <see cref="Symptom"/>.</param>
/// <param name="Calls">Its calls with the candidate. Those with the problem count as failed.</param>
/// <param name="Before">The same for its past.</param>
internal sealed record SuspectRoute(string Route, string Effect, CallCounts Calls, CallCounts Before);

/// <param name="Count">How many there are.</param>
/// <param name="Names">The first few, such as <c>POST /checkout</c>.</param>
internal sealed record QuietRoutes(int Count, IReadOnlyList<string> Names);

internal readonly record struct CallRate(double Before, double Now);

/// <summary>A number of calls, and how many of them failed.</summary>
internal readonly record struct CallCounts(long Total, long Failed)
{
    // The G-test statistic for a p-value of about 0.00005. It is this strict because the test is repeated every second.
    private const double Significance = 15;

    // A reference with fewer calls than this is padded with successes.
    private const int ReferenceMin = 20;

    [JsonIgnore]
    public double FailureRate => Total == 0 ? 0 : (double)Failed / Total;

    public static CallCounts operator +(CallCounts a, CallCounts b) => new(a.Total + b.Total, a.Failed + b.Failed);

    public static CallCounts operator -(CallCounts a, CallCounts b) => new(a.Total - b.Total, a.Failed - b.Failed);

    public static CallCounts Sum(IEnumerable<CallCounts> all) => all.Aggregate(default(CallCounts), static (sum, callCounts) => sum + callCounts);

    /// <summary>
    /// Whether the failure rate is at least <paramref name="ratio"/> times the usual rate, plus <paramref name="excess"/>. Near
    /// 100% that ratio cannot be reached, so there it is enough for the success rate to halve.
    /// </summary>
    public bool Exceeds(double usual, double ratio, double excess) => FailureRate >= Math.Min(ratio * usual, (1 + usual) / 2) + excess;

    /// <summary>Whether the failure rates differ by more than chance explains.</summary>
    public bool DiffersFrom(CallCounts reference)
    {
        reference = reference with { Total = Math.Max(reference.Total, ReferenceMin) };
        return 2 * (LogLikelihood(this) + LogLikelihood(reference) - LogLikelihood(this + reference)) >= Significance;

        static double LogLikelihood(CallCounts callCounts) =>
            Term(callCounts.Failed, callCounts.Total) + Term(callCounts.Total - callCounts.Failed, callCounts.Total);

        static double Term(long count, long total) => count <= 0 || count >= total ? 0 : count * Math.Log((double)count / total);
    }

    public override string ToString() => $"{Failed} of {Total}";
}
