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

    /// <summary>The settings of an import, with null for those that it deletes; null for other plans.</summary>
    internal IReadOnlyDictionary<string, string?>? Imported { get; init; }

    internal bool Prunes { get; init; }

    internal FolderSnapshot Basis => _basis;

    /// <summary>
    /// Whether applying the plan ends a rollout, because both say what a setting should be. That includes a setting which already has the
    /// planned value, so a plan without changes can end one.
    /// </summary>
    public bool Ends(EtcdRunningRollout rollout)
    {
        ArgumentNullException.ThrowIfNull(rollout);
        string[] keys = [.. rollout.Changes.Select(static change => change.Key).Where(key => key.StartsWith(Prefix, StringComparison.Ordinal))];
        // If a rollout only adds settings, the previous file names none of them. Any file for the rollout's folder may be that one.
        return keys.Any(Decides) || (Imported is not null && keys.Length > 0 && !keys.Any(_basis.Items.ContainsKey)
            && _basis.Items.Keys.Any(key => key.StartsWith(rollout.Prefix ?? Prefix, StringComparison.Ordinal) && Decides(key)));
    }

    /// <summary>Whether the plan says what a key below its prefix should be, changed or not.</summary>
    internal bool Decides(string key) => _basis.NameOf(key) is var name
        && (Imported is null ? IsGuarded(name) : Prunes || Imported.ContainsKey(name) || Replaced.Contains(name));

    /// <exception cref="EtcdSettingsConflictException">The plan is out of date.</exception>
    internal SettingsWrite WriteFor(FolderSnapshot now, HistorySnapshot history) =>
        new(ChangesFor(now), ManualEdits.RecordImport(this, history)) { Warnings = Warnings, IsFromFile = Imported is not null };

    /// <exception cref="EtcdSettingsConflictException">The plan is out of date.</exception>
    internal IReadOnlyList<EtcdSettingChange> ChangesFor(FolderSnapshot now)
    {
        string[] conflicts = [.. now.KeysChangedSince(_basis).Where(key => IsGuarded(now.NameOf(key)))];
        return conflicts.Length == 0 ? Changes : throw new EtcdSettingsConflictException(conflicts, Revision);
    }

    /// <summary>The same changes, from now on in conflict only with changes of the same settings.</summary>
    /// <exception cref="EtcdSettingsConflictException">The plan is out of date.</exception>
    internal EtcdSettingsPlan Narrow(FolderSnapshot now) =>
        new(now, ChangesFor(now), Changes.Select(change => now.NameOf(change.Key))) { Replaced = Replaced, Imported = Imported, Prunes = Prunes };

    private bool IsGuarded(string name) => _guarded is null || _guarded.Contains(name) || Replaced.Contains(name);
}
