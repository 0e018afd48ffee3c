using System.Collections;
using Etcd.Client;
using Etcd.Configuration.Formats;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Validation;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Reporting;

/// <summary>
/// Derives the effect of a key from the application's reads. A value is in effect only if some reader has it, and no reader may
/// still hold a different value. It compares values instead of times, so returning to the value that the application still
/// holds needs no restart. Use one instance per report.
/// </summary>
internal sealed class EffectEvaluator(KeyContents contents, ReadTracker reads, NeighborProviders neighborProviders)
{
    private static readonly EffectFinding NotRead = new(EtcdSettingEffect.NotRead);
    private static readonly EffectFinding NotReadAgain = EffectFinding.Unknown("not read since the change");
    private static readonly EffectFinding SectionNotReadAgain = EffectFinding.Unknown("its section was not read since the change");
    private static readonly EffectFinding ReadByListener = EffectFinding.Unknown("read by a change listener, which may have refused it");

    // Without a running host, startup code cannot be distinguished from other code.
    private bool HasStarted => reads.Phase == ReaderKind.Direct;

    private string[] ReadNames => field ??= [.. reads.ReadNames];

    /// <summary>
    /// The effect of a key. For a document, it is the worst effect among the settings of its latest change and those that still
    /// wait for a restart.
    /// </summary>
    public EffectFinding Of(EtcdKey key)
    {
        long latest = contents.ChangedAt(key);
        KeySetting[] all = contents[key];
        (KeySetting? Content, EffectFinding Finding) worst = (null, NotRead);
        foreach (KeySetting keySetting in all)
        {
            EffectFinding effectFinding = Of(keySetting);
            // Correcting a misspelt name in a document deletes a setting that was never read.
            bool counts = effectFinding.Effect == EtcdSettingEffect.NeedsRestart || (keySetting.ChangedAt == latest && !(keySetting.IsDeleted && effectFinding == NotRead));
            if (counts && (worst.Content is null || effectFinding.Severity > worst.Finding.Severity))
                worst = (keySetting, effectFinding);
        }

        if (worst.Content is null)
            return all.Any(static keySetting => !keySetting.IsDeleted) ? EffectFinding.InEffect : NotRead;
        return all.Length == 1 || worst.Finding == EffectFinding.InEffect ? worst.Finding : worst.Finding with { Setting = worst.Content.Name };
    }

    public EffectFinding WithNearestName(EtcdKey key, EffectFinding effectFinding) =>
        effectFinding.Effect == EtcdSettingEffect.NotRead && contents[key].FirstOrDefault(static keySetting => !keySetting.IsDeleted) is { } first
            ? effectFinding with { Detail = SpellingSuggestion.Of(effectFinding.Setting ?? first.Name, ReadNames) }
            : effectFinding;

    /// <summary>Whether all settings of a key's latest change are overridden.</summary>
    public bool IsOverridden(EtcdKey key)
    {
        long latest = contents.ChangedAt(key);
        return contents[key].Length > 0 && contents[key].Where(keySetting => keySetting.ChangedAt == latest)
            .SelectMany(static keySetting => keySetting.VisibleAs).All(name => neighborProviders.OverriderOf(name) is not null);
    }

    // Ties are broken by the text, so that a report does not depend on the order of the readers.
    private static EffectFinding? Worse(EffectFinding? one, EffectFinding? other) => one is null || other is null ? one ?? other
        : (EffectFinding.Precedence(one.Effect) - EffectFinding.Precedence(other.Effect), string.CompareOrdinal(other.Detail, one.Detail)) is ( > 0, _) or (0, >= 0) ? one
        : other;

    private EffectFinding Of(KeySetting keySetting)
    {
        if (keySetting.VisibleAs is [string only])
            return Of(only, keySetting);

        // The feature manager reads only one of a flag's names.
        return keySetting.VisibleAs.Select(name => Of(name, keySetting)).MinBy(static f => f.Effect == EtcdSettingEffect.NeedsRestart ? -1 : f.Severity)
            ?? new(EtcdSettingEffect.Overridden, contents.Settings.Keys.GetValueOrDefault(keySetting.Name)
                ?? (FlagValues.IsFlag(keySetting.Name) ? "another definition of the flag" : null));
    }

    private EffectFinding Of(string name, KeySetting keySetting)
    {
        if (neighborProviders.OverriderOf(name) is { } source)
            return new(EtcdSettingEffect.Overridden, source);

        // A reload discards the application's value, but a restart brings it back.
        if (reads[name].IsAssigned)
            return EffectFinding.Unknown("the application also sets it in code");

        var setting = new Setting(name, neighborProviders.ValueOf(name, contents.Settings), reads[name], keySetting);
        EffectFinding? worst = setting.Value is null ? null : OfReadersThatMissedIt(setting);
        foreach ((SettingReader settingReader, RecordedRead recordedRead) in setting.SettingUsage.Reads)
            worst = Worse(worst, OfReader(setting, settingReader, recordedRead));

        EffectFinding effectFinding = Conclude(setting, worst);
        return effectFinding.Effect is EtcdSettingEffect.NotRead or EtcdSettingEffect.Unknown && OffSwitchOf(setting) is { } off ? Of(off, keySetting) : effectFinding;
    }

    /// <returns>Null if the reader neither has the current value nor keeps an older one.</returns>
    private EffectFinding? OfReader(Setting setting, SettingReader settingReader, RecordedRead recordedRead)
    {
        // A deleted item is never read again. A reader notices the deletion only by listing its section.
        bool hasIt = IsSame(setting, recordedRead.Value) || (setting.Value is null && ListingOf(setting.Name, settingReader, setting.KeySetting.ShownAt) is not null);
        return settingReader.Kind switch
        {
            ReaderKind.Factory => KeptBy(settingReader, setting),

            // These readers may read a value without using it.
            ReaderKind.Listener or ReaderKind.Enumerator => hasIt ? null : KeptBy(settingReader, setting),

            // These kinds each stand for many readers that run once, so a later read does not replace an earlier one.
            ReaderKind.Building or ReaderKind.Starting when recordedRead.HasDiffered && HasStarted => KeptBy(settingReader, setting),
            ReaderKind.Direct when hasIt => OfOneTimeReads(setting),
            _ when hasIt => EffectFinding.InEffect,
            ReaderKind.Snapshot => null,
            ReaderKind.Monitor when settingReader.CreatedAt >= setting.KeySetting.ShownAt => setting.Value is null ? EffectFinding.InEffect : null,
            _ => KeptBy(settingReader, setting),
        };
    }

    private EffectFinding OfOneTimeReads(Setting setting) => reads.OneTime.FindOutdated(setting.Name, value => IsSame(setting, value)) is { } site
        ? EffectFinding.Unknown($"{site} has read another value, and may keep it")
        : EffectFinding.InEffect;

    /// <summary>
    /// Evaluates the readers that listed the setting's section before the setting existed. It may be a new item of their list or
    /// dictionary.
    /// </summary>
    private EffectFinding? OfReadersThatMissedIt(Setting setting)
    {
        EffectFinding? worst = null;
        for (ReadOnlySpan<char> path = setting.Name; path.LastIndexOf(':') is >= 0 and int end; path = path[..end])
        {
            foreach ((SettingReader settingReader, RecordedListing recordedListing) in reads[path[..end]].Listings)
            {
                if (Math.Max(recordedListing.Version, settingReader.CreatedAt) >= setting.KeySetting.AddedAt || setting.SettingUsage.Reads.ContainsKey(settingReader)
                    || ListingOf(setting.Name, settingReader) != end)
                {
                    continue;
                }

                bool isItem = recordedListing.WasEmpty || !path[(end + 1)..].ContainsAnyExceptInRange('0', '9') || (settingReader.Options is { } type
                    && (type.IsAssignableTo(typeof(IEnumerable)) || ValidationMessages.HasCollection(type, ConfigurationPath.GetSectionKey(path[..end].ToString()))));
                worst = Worse(worst, settingReader.Kind switch
                {
                    ReaderKind.Options or ReaderKind.Monitor => isItem ? KeptBy(settingReader, setting) : null,
                    ReaderKind.Building or ReaderKind.Starting or ReaderKind.Factory when isItem => KeptBy(settingReader, setting),
                    ReaderKind.Snapshot when setting.SettingUsage.IsRead => null,
                    _ => SectionNotReadAgain,
                });
            }
        }

        return worst;
    }

    /// <summary>The effect if a reader holds, or may hold, an outdated value.</summary>
    private EffectFinding KeptBy(SettingReader settingReader, Setting setting) => settingReader.Kind switch
    {
        ReaderKind.Options => new(EtcdSettingEffect.NeedsRestart, $"IOptions<{settingReader.Options!.Name}>"),
        ReaderKind.Monitor => new(EtcdSettingEffect.NeedsRestart, $"nothing reloads {settingReader.Options!.Name}"),
        ReaderKind.Factory => EffectFinding.Unknown("its options may not reload"),
        ReaderKind.Enumerator => EffectFinding.Unknown(setting.SettingUsage.IsRead ? "also enumerated, with another value" : "only enumerated"),
        ReaderKind.Building or ReaderKind.Starting when HasStarted =>
            IsUsedBy(setting, ReaderKind.Listener) ? ReadByListener
            : IsUsedBy(setting, ReaderKind.Direct) ? EffectFinding.Unknown("also read at startup, with another value")
            : FlagValues.IsFlag(setting.Name) ? NotReadAgain
            : new(EtcdSettingEffect.NeedsRestart, "read only at startup"),
        _ => NotReadAgain,
    };

    private EffectFinding Conclude(Setting setting, EffectFinding? worst)
    {
        if (worst?.Effect != EtcdSettingEffect.NeedsRestart && reads.MayHaveMissed(setting.Name) && (!setting.SettingUsage.IsRead || setting.KeySetting.ChangedAt > 0))
            return EffectFinding.Unknown("the application reads too many names");
        if (setting.SettingUsage.IsRead)
            return worst ?? (setting.SettingUsage.IsReadBy(ReaderKind.Listener) ? ReadByListener : NotReadAgain);
        if (worst == SectionNotReadAgain && SpellingSuggestion.Of(setting.Name, ReadNames) is not null)
            return NotRead;
        return worst ?? (neighborProviders.Later is null ? EffectFinding.Unknown("not read, or overridden by a later source")
            : setting.SettingUsage.IsReadBy(ReaderKind.Enumerator) ? EffectFinding.Unknown("only enumerated")
            : NotRead);
    }

    /// <summary>
    /// For a filter of a disabled flag, the name of the setting that disables the flag. The feature manager reads no further than
    /// that.
    /// </summary>
    private string? OffSwitchOf(Setting setting) => !FlagValues.IsFlag(setting.Name) ? null : FlagOverrides.SwitchesOf(setting.Name, setting.Value is null)
        .FirstOrDefault(other => bool.TryParse(neighborProviders.ValueOf(other, contents.Settings), out bool isOn) && !isOn && reads[other].IsRead);

    private bool IsSame(Setting setting, string? read) => read == setting.Value || (read is null && neighborProviders.Inherited(setting.Name) == setting.Value);

    private bool IsUsedBy(Setting setting, ReaderKind kind) =>
        setting.SettingUsage.IsReadBy(kind) || ((setting.Value is null || !setting.SettingUsage.IsRead) && ListingOf(setting.Name, SettingReader.Of(kind)) is not null);

    /// <summary>
    /// Finds the innermost section that contains a name and that a reader has listed since a version. Returns the length of its
    /// path, or null.
    /// </summary>
    private int? ListingOf(ReadOnlySpan<char> name, SettingReader settingReader, long since = 0)
    {
        for (; name.LastIndexOf(':') is >= 0 and int end; name = name[..end])
        {
            if (reads[name[..end]].Listings.TryGetValue(settingReader, out RecordedListing? recordedListing) && recordedListing.Version >= since)
                return end;
        }

        return null;
    }

    /// <param name="Name">The name by which it is read.</param>
    /// <param name="Value">What the application gets now.</param>
    /// <param name="SettingUsage">Its readers.</param>
    /// <param name="KeySetting">Its history.</param>
    private readonly record struct Setting(string Name, string? Value, SettingUsage SettingUsage, KeySetting KeySetting);
}
