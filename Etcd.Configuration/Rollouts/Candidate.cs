namespace Etcd.Configuration.Rollouts;

/// <summary>What a rollout asks of the instances that read one scope. A driver writes all its candidates in one transaction.</summary>
/// <param name="Id">The rollout.</param>
/// <param name="Scope">The folder or single key that the changes are in.</param>
/// <param name="Changes">The changes.</param>
internal sealed record Candidate(string Id, string Scope, IReadOnlyList<CandidateChange> Changes)
{
    /// <summary>The IDs of the providers that run it. All others only validate it.</summary>
    public IReadOnlyList<string> Canaries { get; init; } = [];

    /// <summary>The IDs of the providers that keep the current settings, and report their health for comparison.</summary>
    public IReadOnlyList<string> Controls { get; init; } = [];

    /// <summary>How often canaries and controls report.</summary>
    public TimeSpan Interval { get; init; }

    /// <summary>How long a canary may run it without confirming that it still exists.</summary>
    public TimeSpan Patience { get; init; }
}

/// <param name="Key">The full key.</param>
/// <param name="Value">The new text; null deletes the key.</param>
/// <param name="BaseRevision">The key's mod revision at the start; 0 if it did not exist. Once that differs, the candidate is void.</param>
internal sealed record CandidateChange(string Key, string? Value, long BaseRevision);
