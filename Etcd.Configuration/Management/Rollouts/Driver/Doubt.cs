namespace Etcd.Configuration.Management;

/// <summary>An observation that keeps a stage from passing, and ends the rollout if it lasts.</summary>
/// <param name="Text">The description for the operator.</param>
/// <param name="Effect">The effect that the operator can declare as expected to accept it, or null.</param>
/// <param name="IsAttributed">Whether the candidate is its likely cause.</param>
internal sealed record Doubt(string Text, string? Effect = null, bool IsAttributed = false)
{
    /// <summary>Whether nothing is worse, but nothing was tried either.</summary>
    public bool IsUntried { get; init; }
}
