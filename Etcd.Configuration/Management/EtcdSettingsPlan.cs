using Etcd.Configuration.Management;

namespace Etcd.Configuration;

/// <summary>Changes to review, and then to pass to <see cref="EtcdSettingsStore.ApplyAsync"/>. Immutable.</summary>
public sealed class EtcdSettingsPlan
{
    // The settings that must be unchanged; null for all.
    private readonly HashSet<string>? _guarded;

    internal EtcdSettingsPlan(FolderSnapshot basis, IReadOnlyList<EtcdSettingChange> changes, IEnumerable<string>? guardedNames)
    {
        Basis = basis;
        _guarded = guardedNames?.ToHashSet(StringComparer.OrdinalIgnoreCase);
        Changes = changes;
    }

    /// <summary>The prefix of the store that made the plan.</summary>
    public string Prefix => Basis.Prefix;

    /// <summary>The revision at which the old values were read.</summary>
    public long Revision => Basis.Revision;

    /// <summary>The changes, sorted by key.</summary>
    public IReadOnlyList<EtcdSettingChange> Changes { get; }

    /// <summary>The text of every setting below the prefix at <see cref="Revision"/>, by name. Binary values are placeholders.</summary>
    public IReadOnlyDictionary<string, string?> StoredSettings => Basis.Settings;

    /// <summary>Settings that probably do not do what their author expects, for the reviewer to see. They contain no values.</summary>
    public IReadOnlyList<string> Warnings { get; internal init; } = [];

    /// <summary>
    /// The sections that an edit replaces. A setting that is added to such a section in the meantime also causes a conflict.
    /// </summary>
    internal SectionSet Replaced { get; init; } = new([]);

    /// <summary>The settings of an import, with null for those that it deletes; null for other plans.</summary>
    internal IReadOnlyDictionary<string, string?>? Imported { get; init; }

    internal bool Prunes { get; init; }

    /// <summary>The settings of a seed; null for other plans.</summary>
    internal FileSettings? Seed { get; init; }

    internal EtcdSettingsWaivers Waivers { get; private set; }

    /// <summary>Null until the safeguards have let the plan pass.</summary>
    internal ReviewOutcome? Outcome { get; private set; }

    internal FolderSnapshot Basis { get; }

    private TouchedFlags Flags => field ??= new(Basis, _guarded ?? [], Changes);

    /// <summary>Returns the same change without some safeguards.</summary>
    public EtcdSettingsPlan Waive(EtcdSettingsWaivers waivers)
    {
        var copy = (EtcdSettingsPlan)MemberwiseClone();
        copy.Waivers |= waivers;
        return copy;
    }

    /// <summary>
    /// Whether applying the plan ends a rollout, because both specify a value for the same setting or flag. That includes a setting that
    /// already has the planned value, so even a plan without changes can end a rollout.
    /// </summary>
    public bool Ends(EtcdRunningRollout rollout)
    {
        ArgumentNullException.ThrowIfNull(rollout);
        string[] keys = [.. rollout.Changes.Select(static change => change.Key).Where(key => key.StartsWith(Prefix, StringComparison.Ordinal))];
        // If a rollout only adds settings, the previous version of the file names none of them. So treat any import for the rollout's
        // folder as a possible return to that version.
        return keys.Any(Decides) || (Imported is not null && keys.Length > 0 && !keys.Any(Basis.Items.ContainsKey)
            && Basis.Items.Keys.Any(key => key.StartsWith(rollout.Prefix ?? Prefix, StringComparison.Ordinal) && Decides(key)));
    }

    /// <summary>Whether the plan specifies the value of a key below its prefix, whether or not it changes that value.</summary>
    internal bool Decides(string key) => Basis.NameOf(key) is var name
        && (Imported is null ? IsGuarded(name) || Flags.Contains(name, null) : Prunes || Imported.ContainsKey(name) || Replaced.Contains(name));

    /// <exception cref="EtcdSettingsConflictException">The plan is out of date.</exception>
    internal SettingsWrite WriteFor(FolderSnapshot now, HistorySnapshot history)
    {
        if (Seed is null)
            return new(ChangesFor(now), ManualEdits.RecordImport(this, history)) { Warnings = Warnings, IsFromFile = Imported is not null };
        SettingsWrite write = SeedMerge.Merge(Seed, now, history);
        return write.Changes.SequenceEqual(Changes) ? write : throw new EtcdSettingsConflictException([Prefix], Revision);
    }

    internal EtcdSettingsPlan After(ReviewOutcome outcome)
    {
        var copy = (EtcdSettingsPlan)MemberwiseClone();
        copy.Outcome = outcome;
        return copy;
    }

    /// <exception cref="EtcdSettingsConflictException">The plan is out of date.</exception>
    internal IReadOnlyList<EtcdSettingChange> ChangesFor(FolderSnapshot now)
    {
        string[] conflicts =
            [.. now.KeysChangedSince(Basis).Where(key => IsGuarded(now.NameOf(key)) || Flags.Contains(now.NameOf(key), now.TextOf(key)))];
        return conflicts.Length == 0 ? Changes : throw new EtcdSettingsConflictException(conflicts, Revision);
    }

    /// <summary>Returns the same changes as a plan that from now on conflicts only with changes to the same settings and flags.</summary>
    /// <exception cref="EtcdSettingsConflictException">The plan is out of date.</exception>
    internal EtcdSettingsPlan Narrow(FolderSnapshot now) =>
        new(now, ChangesFor(now), Changes.Select(change => now.NameOf(change.Key)))
        {
            Replaced = Replaced,
            Imported = Imported,
            Prunes = Prunes,
            Seed = Seed,
            Waivers = Waivers,
        };

    private bool IsGuarded(string name) => _guarded is null || _guarded.Contains(name) || Replaced.Contains(name);
}

/// <param name="Gap">Why not all instances have checked a plan; null if they have.</param>
/// <param name="Warnings">What the review of its sealed values has found.</param>
internal sealed record ReviewOutcome(string? Gap, IReadOnlyList<string> Warnings);
