using Etcd.Configuration.Management;

namespace Etcd.Configuration;

/// <summary>Changes to review, and then to pass to <see cref="EtcdSettingsStore.ApplyAsync"/>. Immutable.</summary>
public sealed class EtcdSettingsPlan
{
    private readonly FolderSnapshot _basis;

    // The settings that must be unchanged; null for all.
    private readonly HashSet<string>? _guarded;

    internal EtcdSettingsPlan(FolderSnapshot basis, IReadOnlyList<EtcdSettingChange> changes, IEnumerable<string>? guardedNames)
    {
        _basis = basis;
        _guarded = guardedNames?.ToHashSet(StringComparer.OrdinalIgnoreCase);
        Changes = changes;
    }

    /// <summary>The prefix of the store that made the plan.</summary>
    public string Prefix => _basis.Prefix;

    /// <summary>The revision at which the old values were read.</summary>
    public long Revision => _basis.Revision;

    /// <summary>The changes, sorted by key.</summary>
    public IReadOnlyList<EtcdSettingChange> Changes { get; }

    /// <exception cref="EtcdSettingsConflictException">The plan is out of date.</exception>
    internal IReadOnlyList<EtcdSettingChange> ChangesFor(FolderSnapshot now)
    {
        string[] conflicts = [.. now.KeysChangedSince(_basis).Where(key => _guarded?.Contains(now.NameOf(key)) ?? true)];
        return conflicts.Length == 0 ? Changes : throw new EtcdSettingsConflictException(conflicts, Revision);
    }
}
