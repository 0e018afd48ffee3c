namespace Etcd.Configuration;

/// <summary>A committed change of settings.</summary>
/// <param name="Revision">The revision of the change, or the current one if nothing had to change.</param>
/// <param name="Changes">The changes, sorted by key.</param>
public sealed record EtcdSettingsResult(long Revision, IReadOnlyList<EtcdSettingChange> Changes);
