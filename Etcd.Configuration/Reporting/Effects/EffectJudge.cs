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
internal sealed class EffectJudge(KeyContents contents, ReadTracker reads, Neighbors neighbors)
{
    private static readonly Finding NotRead = new(EtcdSettingEffect.NotRead);
    private static readonly Finding NotReadAgain = Finding.Unknown("not read since the change");
    private static readonly Finding SectionNotReadAgain = Finding.Unknown("its section was not read since the change");
    private static readonly Finding ReadByListener = Finding.Unknown("read by a change listener, which may have refused it");

    // Without a running host, startup code cannot be distinguished from other code.
    private bool HasStarted => reads.Phase == ReaderKind.Direct;

    private string[] ReadNames => field ??= [.. reads.ReadNames];

    /// <summary>
    /// The effect of a key. For a document, it is the worst effect among the settings of its latest change and those that still
    /// wait for a restart.
    /// </summary>
    public Finding Of(EtcdKey key)
    {
        long latest = contents.ChangedAt(key);
        Content[] all = contents[key];
        (Content? Content, Finding Finding) worst = (null, NotRead);
        foreach (Content content in all)
        {
            Finding finding = Of(content);
            // Correcting a misspelt name in a document deletes a setting that was never read.
            bool counts = finding.Effect == EtcdSettingEffect.NeedsRestart || (content.ChangedAt == latest && !(content.IsDeleted && finding == NotRead));
            if (counts && (worst.Content is null || finding.Severity > worst.Finding.Severity))
                worst = (content, finding);
        }

        if (worst.Content is null)
            return all.Any(static content => !content.IsDeleted) ? Finding.InEffect : NotRead;
        return all.Length == 1 || worst.Finding == Finding.InEffect ? worst.Finding : worst.Finding with { Setting = worst.Content.Name };
    }

    public Finding WithNearestName(EtcdKey key, Finding finding) =>
        finding.Effect == EtcdSettingEffect.NotRead && contents[key].FirstOrDefault(static content => !content.IsDeleted) is { } first
            ? finding with { Detail = NearestName.Of(finding.Setting ?? first.Name, ReadNames) }
            : finding;

    /// <summary>Whether all settings of a key's latest change are overridden.</summary>
    public bool IsOverridden(EtcdKey key)
    {
        long latest = contents.ChangedAt(key);
        return contents[key].Length > 0 && contents[key].Where(content => content.ChangedAt == latest)
            .SelectMany(static content => content.VisibleAs).All(name => neighbors.OverriderOf(name) is not null);
    }

    // Ties are broken by the text, so that a report does not depend on the order of the readers.
    private static Finding? Worse(Finding? one, Finding? other) => one is null || other is null ? one ?? other
        : (Finding.Precedence(one.Effect) - Finding.Precedence(other.Effect), string.CompareOrdinal(other.Detail, one.Detail)) is ( > 0, _) or (0, >= 0) ? one
        : other;

    private Finding Of(Content content)
    {
        if (content.VisibleAs is [string only])
            return Of(only, content);

        // The feature manager reads only one of a flag's names.
        return content.VisibleAs.Select(name => Of(name, content)).MinBy(static f => f.Effect == EtcdSettingEffect.NeedsRestart ? -1 : f.Severity)
            ?? new(EtcdSettingEffect.Overridden, contents.Settings.Keys.GetValueOrDefault(content.Name)
                ?? (FlagValues.IsFlag(content.Name) ? "another definition of the flag" : null));
    }

    private Finding Of(string name, Content content)
    {
        if (neighbors.OverriderOf(name) is { } source)
            return new(EtcdSettingEffect.Overridden, source);

        // A reload discards the application's value, but a restart brings it back.
        if (reads[name].IsAssigned)
            return Finding.Unknown("the application also sets it in code");

        var setting = new Setting(name, neighbors.ValueOf(name, contents.Settings), reads[name], content);
        Finding? worst = setting.Value is null ? null : OfReadersThatMissedIt(setting);
        foreach ((Reader reader, Read read) in setting.Usage.Reads)
            worst = Worse(worst, OfReader(setting, reader, read));

        Finding finding = Conclude(setting, worst);
        return finding.Effect is EtcdSettingEffect.NotRead or EtcdSettingEffect.Unknown && OffSwitchOf(setting) is { } off ? Of(off, content) : finding;
    }

    /// <returns>Null if the reader neither has the current value nor keeps an older one.</returns>
    private Finding? OfReader(Setting setting, Reader reader, Read read)
    {
        // A deleted item is never read again. A reader notices the deletion only by listing its section.
        bool hasIt = IsSame(setting, read.Value) || (setting.Value is null && ListingOf(setting.Name, reader, setting.Content.ShownAt) is not null);
        return reader.Kind switch
        {
            ReaderKind.Factory => KeptBy(reader, setting),

            // These readers may read a value without using it.
            ReaderKind.Listener or ReaderKind.Enumerator => hasIt ? null : KeptBy(reader, setting),

            // These kinds each stand for many readers that run once, so a later read does not replace an earlier one.
            ReaderKind.Building or ReaderKind.Starting when read.HasDiffered && HasStarted => KeptBy(reader, setting),
            ReaderKind.Direct when hasIt => OfOneTimeReads(setting),
            _ when hasIt => Finding.InEffect,
            ReaderKind.Snapshot => null,
            ReaderKind.Monitor when reader.CreatedAt >= setting.Content.ShownAt => setting.Value is null ? Finding.InEffect : null,
            _ => KeptBy(reader, setting),
        };
    }

    private Finding OfOneTimeReads(Setting setting) => reads.OneTime.FindOutdated(setting.Name, value => IsSame(setting, value)) is { } site
        ? Finding.Unknown($"{site} has read another value, and may keep it")
        : Finding.InEffect;

    /// <summary>
    /// Evaluates the readers that listed the setting's section before the setting existed. It may be a new item of their list or
    /// dictionary.
    /// </summary>
    private Finding? OfReadersThatMissedIt(Setting setting)
    {
        Finding? worst = null;
        for (ReadOnlySpan<char> path = setting.Name; path.LastIndexOf(':') is >= 0 and int end; path = path[..end])
        {
            foreach ((Reader reader, Listing listing) in reads[path[..end]].Listings)
            {
                if (Math.Max(listing.Version, reader.CreatedAt) >= setting.Content.AddedAt || setting.Usage.Reads.ContainsKey(reader)
                    || ListingOf(setting.Name, reader) != end)
                {
                    continue;
                }

                bool isItem = listing.WasEmpty || !path[(end + 1)..].ContainsAnyExceptInRange('0', '9') || (reader.Options is { } type
                    && (type.IsAssignableTo(typeof(IEnumerable)) || BrokenRule.HasCollection(type, ConfigurationPath.GetSectionKey(path[..end].ToString()))));
                worst = Worse(worst, reader.Kind switch
                {
                    ReaderKind.Options or ReaderKind.Monitor => isItem ? KeptBy(reader, setting) : null,
                    ReaderKind.Building or ReaderKind.Starting or ReaderKind.Factory when isItem => KeptBy(reader, setting),
                    ReaderKind.Snapshot when setting.Usage.IsRead => null,
                    _ => SectionNotReadAgain,
                });
            }
        }

        return worst;
    }

    /// <summary>The effect if a reader holds, or may hold, an outdated value.</summary>
    private Finding KeptBy(Reader reader, Setting setting) => reader.Kind switch
    {
        ReaderKind.Options => new(EtcdSettingEffect.NeedsRestart, $"IOptions<{reader.Options!.Name}>"),
        ReaderKind.Monitor => new(EtcdSettingEffect.NeedsRestart, $"nothing reloads {reader.Options!.Name}"),
        ReaderKind.Factory => Finding.Unknown("its options may not reload"),
        ReaderKind.Enumerator => Finding.Unknown(setting.Usage.IsRead ? "also enumerated, with another value" : "only enumerated"),
        ReaderKind.Building or ReaderKind.Starting when HasStarted =>
            IsUsedBy(setting, ReaderKind.Listener) ? ReadByListener
            : IsUsedBy(setting, ReaderKind.Direct) ? Finding.Unknown("also read at startup, with another value")
            : FlagValues.IsFlag(setting.Name) ? NotReadAgain
            : new(EtcdSettingEffect.NeedsRestart, "read only at startup"),
        _ => NotReadAgain,
    };

    private Finding Conclude(Setting setting, Finding? worst)
    {
        if (worst?.Effect != EtcdSettingEffect.NeedsRestart && reads.MayHaveMissed(setting.Name) && (!setting.Usage.IsRead || setting.Content.ChangedAt > 0))
            return Finding.Unknown("the application reads too many names");
        if (setting.Usage.IsRead)
            return worst ?? (setting.Usage.IsReadBy(ReaderKind.Listener) ? ReadByListener : NotReadAgain);
        if (worst == SectionNotReadAgain && NearestName.Of(setting.Name, ReadNames) is not null)
            return NotRead;
        return worst ?? (neighbors.Later is null ? Finding.Unknown("not read, or overridden by a later source")
            : setting.Usage.IsReadBy(ReaderKind.Enumerator) ? Finding.Unknown("only enumerated")
            : NotRead);
    }

    /// <summary>
    /// For a filter of a disabled flag, the name of the setting that disables the flag. The feature manager reads no further than
    /// that.
    /// </summary>
    private string? OffSwitchOf(Setting setting) => !FlagValues.IsFlag(setting.Name) ? null : FlagOverrides.SwitchesOf(setting.Name, setting.Value is null)
        .FirstOrDefault(other => bool.TryParse(neighbors.ValueOf(other, contents.Settings), out bool isOn) && !isOn && reads[other].IsRead);

    private bool IsSame(Setting setting, string? read) => read == setting.Value || (read is null && neighbors.Inherited(setting.Name) == setting.Value);

    private bool IsUsedBy(Setting setting, ReaderKind kind) =>
        setting.Usage.IsReadBy(kind) || ((setting.Value is null || !setting.Usage.IsRead) && ListingOf(setting.Name, Reader.Of(kind)) is not null);

    /// <summary>
    /// Finds the innermost section that contains a name and that a reader has listed since a version. Returns the length of its
    /// path, or null.
    /// </summary>
    private int? ListingOf(ReadOnlySpan<char> name, Reader reader, long since = 0)
    {
        for (; name.LastIndexOf(':') is >= 0 and int end; name = name[..end])
        {
            if (reads[name[..end]].Listings.TryGetValue(reader, out Listing? listing) && listing.Version >= since)
                return end;
        }

        return null;
    }

    /// <param name="Name">The name by which it is read.</param>
    /// <param name="Value">What the application gets now.</param>
    /// <param name="Usage">Its readers.</param>
    /// <param name="Content">Its history.</param>
    private readonly record struct Setting(string Name, string? Value, Usage Usage, Content Content);
}
