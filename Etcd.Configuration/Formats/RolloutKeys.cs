using Etcd.Client;

namespace Etcd.Configuration.Formats;

/// <summary>
/// The keys of a rollout. Candidates mirror the settings' folders, so that a grant on them is exactly as wide as the one on the settings. The
/// rest is in the history's folder, which applications neither read nor watch.
/// </summary>
/// <example>
/// <code language="text">
/// config@rollout/Orders/@candidate     leased: a Candidate with the changes below config/Orders/
/// config@rollout/Orders/@check         leased: each put asks the instances to validate a Candidate
/// config@history/Orders/@rollout       leased: the RolloutStatus, for other terminals
/// config@history/Orders/@promote       leased: the number of a stage to end, or "all"
/// config@history/Orders/@ID@aborted    a history entry that the commit deletes. It counts once the status is gone, so a killed driver leaves one too
/// </code>
/// </example>
internal static class RolloutKeys
{
    public const string Folder = "@rollout";
    public const string CandidateSuffix = "@candidate";
    public const string RecordSuffix = "@aborted";
    public const string PromoteAll = "all";
    public const string CheckIdPrefix = "check-";

    /// <summary>Whether a layer has a top folder, next to which its candidates can be.</summary>
    public static bool HasMirror(string layer) => layer.Contains('/', StringComparison.Ordinal);

    public static string Mirror(string layer) => layer.Insert(layer.IndexOf('/', StringComparison.Ordinal), Folder);

    /// <param name="scope">A folder or a single key.</param>
    public static string Candidate(string scope) => Mirror(scope) + CandidateSuffix;

    /// <summary>
    /// The key for a scope's checks, which all of them share. With one key per check, editors would need permission for a prefix,
    /// and any prefix would include the candidate of some subfolder, which instances run.
    /// </summary>
    public static string Check(string scope) => Mirror(scope) + "@check";

    public static bool IsCheck(EtcdKey key) => key.Span.EndsWith("@check"u8);

    /// <summary>The layers that no other one covers.</summary>
    public static IEnumerable<string> Outermost(IReadOnlyList<string> layers) =>
        layers.Distinct().Where(layer => !layers.Any(other => other != layer && Covers(other, layer)));

    /// <summary>The range that has all candidates for a layer.</summary>
    public static EtcdRange CandidatesOf(string layer) => layer.EndsWith('/') ? EtcdRange.Prefix(Mirror(layer)) : EtcdRange.Single(Candidate(layer));

    public static bool Covers(string scope, string key) => scope.EndsWith('/') ? key.StartsWith(scope, StringComparison.Ordinal) : key == scope;

    public static string Status(string prefix) => HistoryKeys.Of(prefix) + "@rollout";

    public static string Promotion(string prefix) => HistoryKeys.Of(prefix) + "@promote";

    public static string Record(string prefix, string id) => $"{HistoryKeys.Entries(prefix)}{id}{RecordSuffix}";

    /// <summary>The status of the rollout that wrote a record.</summary>
    public static string StatusBeside(string record) => record[..(record.LastIndexOf('/') + 1)] + "@rollout";
}
