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

    /// <summary>Settings that probably do not do what their author expects, for the reviewer to see. They contain no values.</summary>
    public IReadOnlyList<string> Warnings { get; internal init; } = [];

    /// <summary>The sections that an edit replaces. A setting that is added to one meanwhile conflicts too.</summary>
    internal SectionSet Replaced { get; init; } = new([]);

    /// <exception cref="EtcdSettingsConflictException">The plan is out of date.</exception>
    internal IReadOnlyList<EtcdSettingChange> ChangesFor(FolderSnapshot now)
    {
        string[] conflicts = [.. now.KeysChangedSince(_basis).Where(key => IsGuarded(now.NameOf(key)))];
        return conflicts.Length == 0 ? Changes : throw new EtcdSettingsConflictException(conflicts, Revision);
    }

    /// <summary>The same changes, from now on in conflict only with changes of the same settings.</summary>
    /// <exception cref="EtcdSettingsConflictException">The plan is out of date.</exception>
    internal EtcdSettingsPlan Narrow(FolderSnapshot now) => new(now, ChangesFor(now), Changes.Select(change => now.NameOf(change.Key))) { Replaced = Replaced };

    private bool IsGuarded(string name) => _guarded is null || _guarded.Contains(name) || Replaced.Contains(name);
}
