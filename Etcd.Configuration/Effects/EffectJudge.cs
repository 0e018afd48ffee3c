using System.Collections;
using Etcd.Client;
using Etcd.Configuration.Flags;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Validation;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Effects;

/// <summary>
/// Derives the effect of a key from the application's reads. It compares values, not times, so going back to the value that the application
/// keeps needs no restart. One instance serves one report. That judges every key, so the usual paths avoid closures and LINQ.
/// </summary>
internal sealed class EffectJudge(KeyContents contents, ReadTracker reads, Neighbors neighbors)
{
    private static readonly Finding NotRead = new(EtcdSettingEffect.NotRead);
    private static readonly Finding ReadAtStartup = new(EtcdSettingEffect.NeedsRestart, "read only at startup");
    private static readonly Finding NotReadAgain = Finding.Unknown("not read since the change");

    // Without a running host, nothing tells startup code from the rest.
    private bool HasStarted => reads.Phase == HostPhase.Running;

    private string[] ReadNames => field ??= [.. reads.ReadNames];

    /// <summary>For a document, the worst among the settings of its latest change and those that still wait for a restart.</summary>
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

    /// <summary>Whether all settings of a key's latest change are hidden.</summary>
    public bool IsOverridden(EtcdKey key)
    {
        long latest = contents.ChangedAt(key);
        return contents[key].Length > 0 && contents[key].Where(content => content.ChangedAt == latest)
            .SelectMany(static content => content.VisibleAs).All(name => neighbors.OverriderOf(name) is not null);
    }

    private static Finding KeptBy(Type options) => options == OptionsBinding.UnknownKeeper
        ? Finding.Unknown("its options may not reload")
        : new(EtcdSettingEffect.NeedsRestart, $"IOptions<{options.Name}>");

    private static bool IsFlag(string name) =>
        (SettingName.Below(FlagValues.DotnetSection, name) ?? SettingName.Below(FlagValues.MicrosoftSection, name)) is not null;

    private Finding Of(Content content) => content.VisibleAs.Length == 0
        ? new(EtcdSettingEffect.Overridden, contents.Settings.Keys.GetValueOrDefault(content.Name) ?? (IsFlag(content.Name) ? "another definition of the flag" : null))
        : content.VisibleAs is [string name] ? Of(name, content.ShownAt) : OfAny(content.VisibleAs, content.ShownAt);

    private Finding OfAny(string[] names, long shownAt) => Finding.OfAlternatives(names.Select(name => Of(name, shownAt)));

    private Finding Of(string name, long shownAt)
    {
        if (neighbors.OverriderOf(name) is { } source)
            return new(EtcdSettingEffect.Overridden, source);
        Usage usage = reads[name];
        string? value = neighbors.ValueOf(name, contents.Settings);
        if (KeeperOf(name, usage, value) is { } options)
            return KeptBy(options);
        Finding finding = usage.IsRead ? OfRead(name, usage, value, shownAt) : OfUnread(name, usage, value, shownAt);
        return finding.Effect is EtcdSettingEffect.NotRead or EtcdSettingEffect.Unknown && OffSwitchOf(name, value) is { } off ? Of(off, shownAt) : finding;
    }

    /// <summary>For a filter of a flag that is off, the setting that says so. The feature manager stops reading there.</summary>
    private string? OffSwitchOf(string name, string? value) => !IsFlag(name) ? null : FlagOverrides.SwitchesOf(name, isDeleted: value is null)
        .FirstOrDefault(other => bool.TryParse(neighbors.ValueOf(other, contents.Settings), out bool isOn) && !isOn && reads[other].IsRead);

    /// <summary>The <c>IOptions</c> that may have another value, or that could not ask for the name because it did not exist.</summary>
    private Type? KeeperOf(string name, Usage usage, string? value)
    {
        if (!usage.Kept.IsEmpty || value is null)
            return usage.Kept.IsEmpty ? null : KeeperOfOtherValue(name, usage, value);
        Section? section = SectionOf(name, static section => section.ListKeeper is not null);
        return section?.Usage.ListKeeper is ({ } options, bool wasEmpty) && !reads.MayHaveMissed(name) && (wasEmpty || section.IsList
            || options.IsAssignableTo(typeof(IEnumerable)) || BrokenRule.HasCollection(options, ConfigurationPath.GetSectionKey(section.Path)))
            ? options
            : null;
    }

    private Type? KeeperOfOtherValue(string name, Usage usage, string? value) =>
        usage.Kept.Where(kept => kept.Key != OptionsBinding.UnknownKeeper && !IsSame(name, kept.Value, value))
            .Select(static kept => kept.Key).MinBy(static type => type.Name, StringComparer.Ordinal)
        ?? (usage.Kept.ContainsKey(OptionsBinding.UnknownKeeper) ? OptionsBinding.UnknownKeeper : null);

    private Finding OfRead(string name, Usage usage, string? value, long shownAt)
    {
        bool isDirect = usage.Direct is { } direct && (IsSame(name, direct.Value, value)
            || IsMissed(section => section.ListedAt >= shownAt && (direct.Phase == HostPhase.Running || section.WasEmptyAtStartup is not null)));
        bool isBound = usage.Bound is { } bound && (IsSame(name, bound.Value, value) || IsMissed(section => section.BoundAt >= shownAt));

        // The feature manager reads a flag again at its first evaluation after a change.
        if (HasStarted && !isDirect && (usage.Direct?.Phase == HostPhase.Building || (usage.Direct?.Phase == HostPhase.Starting && !IsFlag(name))))
            return ReadAtStartup;
        if (HasStarted && usage.Early is { } early && !IsSame(name, early.Value, value))
            return Finding.Unknown("also read at startup, with another value");
        return isDirect || isBound || !usage.Kept.IsEmpty ? Finding.InEffect : NotReadAgain;

        // A deleted item is never read again, only missed when its section is listed.
        bool IsMissed(Func<Usage, bool> wasListed) => value is null && SectionOf(name, wasListed) is not null;
    }

    private Finding OfUnread(string name, Usage usage, string? value, long shownAt)
    {
        if (reads.MayHaveMissed(name))
            return Finding.Unknown("the application reads too many names");
        if (neighbors.Later is null)
            return Finding.Unknown("not read, or overridden by a later source");
        if (usage.IsEnumerated)
            return Finding.Unknown("only enumerated");
        Section? section = SectionOf(name, static section => section.ListedAt + section.BoundAt > 0);
        if (value is null || section is null || Math.Max(section.Usage.ListedAt, section.Usage.BoundAt) >= shownAt)
            return NotRead;

        // Its section was listed before it existed, so it may be a new item of a list or a dictionary.
        if (HasStarted && !IsFlag(name) && section.Usage is { IsListedLater: false, WasEmptyAtStartup: bool wasEmpty } && (wasEmpty || section.IsList))
            return ReadAtStartup;
        return NearestName.Of(name, ReadNames) is null ? Finding.Unknown("its section was not read since the change") : NotRead;
    }

    private bool IsSame(string name, string? read, string? value) => read == value || (read is null && neighbors.Inherited(name) == value);

    /// <summary>The innermost section that contains a name, and was used in some way.</summary>
    private Section? SectionOf(ReadOnlySpan<char> name, Func<Usage, bool> matches)
    {
        for (; name.LastIndexOf(':') is >= 0 and int end; name = name[..end])
        {
            if (reads[name[..end]] is var usage && matches(usage))
                return new(name[..end].ToString(), usage, IsList: !name[(end + 1)..].ContainsAnyExceptInRange('0', '9'));
        }

        return null;
    }

    private sealed record Section(string Path, Usage Usage, bool IsList);
}
