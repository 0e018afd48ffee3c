namespace Etcd.Configuration;

/// <summary>A committed change of settings.</summary>
/// <param name="Revision">The revision of the change, or the current one if nothing had to change.</param>
/// <param name="Changes">The changes, sorted by key.</param>
public sealed record EtcdSettingsResult(long Revision, IReadOnlyList<EtcdSettingChange> Changes)
{
    /// <summary>The <see cref="EtcdSettingsPlan.Warnings"/> of the change. For a seed, they also name the edits that it kept.</summary>
    public IReadOnlyList<string> Warnings { get; init; } = [];

    /// <summary>Why not all instances have checked the change before it was stored, for example because none is running; null if they have.</summary>
    public string? Unchecked { get; init; }

    /// <summary>
    /// The IDs of the rollouts that the change has ended. <see cref="Warnings"/> names them too, as well as the rollouts that
    /// continue.
    /// </summary>
    public IReadOnlyList<string> EndedRollouts { get; init; } = [];
}
