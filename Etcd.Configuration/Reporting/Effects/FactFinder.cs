using Etcd.Configuration.Formats;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Parsing;
using Etcd.Configuration.Tracking;
using Microsoft.Extensions.Configuration;
using static Etcd.Configuration.EtcdSettingFactKind;

namespace Etcd.Configuration.Reporting;

/// <summary>Lists what the recorded reads and changes prove about one visible name. Use one instance per report.</summary>
internal sealed class FactFinder(SettingsSnapshot settings, ReadTracker reads, NeighborProviders neighbors)
{
    private static readonly ReaderKind[] Holders = [ReaderKind.Options, ReaderKind.Monitor, ReaderKind.Snapshot, ReaderKind.Factory];

    // The visible settings that differ from those of the start, by each section above them.
    private ILookup<string, SettingChange> ChangesBySection => field ??= (
        from item in reads.Changes.All
        where ValueIn(settings.Values, item.Key) != ValueIn(reads.Changes.Start, item.Key) && neighbors.OverriderOf(item.Key) is null
        from section in SettingName.ParentsOf(item.Key)
        select (Section: section, Change: item.Value))
        .ToLookup(static pair => pair.Section, static pair => pair.Change, StringComparer.OrdinalIgnoreCase);

    public List<EtcdSettingFact> Of(string name)
    {
        if (neighbors.OverriderOf(name) is { } source)
            return [new(Overridden, source)];

        // A reload discards the application's value, but a restart brings it back.
        if (reads.Changes.IsAssigned(name))
            return [new(Unknown, "the application also sets it in code")];

        // A list's own key matters to whoever lists the items.
        bool isList = WholeList.IsMarker(ValueIn(settings.Values, name) ?? ValueIn(reads.Changes.Start, name));
        SettingUse[] uses =
            [.. reads[name].Select(use => isList ? use with { ReadAt = use.ListedAt, HasDiffered = true } : use).Where(static use => use.ReadAt > 0)];
        bool isRead = Array.Exists(uses, static use => use.Reader.Kind != ReaderKind.Validation);
        SettingChange? change = isList ? ChangeOfList(name) : reads.Changes[name];
        List<EtcdSettingFact> facts = change is null || (!isList && IsUndoneUnseen(name, change))
            ? [new(StartedWith)]
            : [.. SinceChange(name, uses, change, isList)];
        if (!isRead && facts is [] or [{ Kind: StartedWith }])
            facts.Add(reads.MayHaveMissed(name) ? new(Unknown, "the application reads too many names") : new(NotRead));
        return facts.Count > 0 ? facts : [new(NotReadAgain)];
    }

    private static string? ValueIn(IDictionary<string, string?> values, string name) => values.TryGetValue(name, out string? value) ? value : null;

    // Unless a marker itself changes what the application reads, its list has changed when the items have.
    private SettingChange? ChangeOfList(string list)
    {
        if (reads.Changes[list] is not { } own)
            return null;
        (string? before, string? now) = (ValueIn(reads.Changes.Start, list), ValueIn(settings.Values, list));
        bool hidesMoreOrLess =
            WholeList.IsMarker(before) != WholeList.IsMarker(now) && neighbors.InheritedBelow(list).Any(name => !settings.Values.ContainsKey(name));
        if (hidesMoreOrLess || WholeList.AsRead(before) != WholeList.AsRead(now))
            return own;
        SettingChange[] items = [.. ChangesBySection[list]];
        return items is [] ? null : own with { First = items.Min(static item => item.First), Last = items.Max(static item => item.Last) };
    }

    // The value is back at that of the start, and nothing can have kept one from in between.
    private bool IsUndoneUnseen(string name, SettingChange change)
    {
        string? value = ValueIn(settings.Values, name);
        return change.First < change.Last && value == ValueIn(reads.Changes.Start, name) && !reads[name].Concat(reads.Around(name))
            .Any(use => use.Reader.Kind != ReaderKind.Validation && Math.Max(use.ReadAt, use.ListedAt) >= change.First);
    }

    private IEnumerable<EtcdSettingFact> SinceChange(string name, SettingUse[] uses, SettingChange change, bool isList)
    {
        string? value = ValueIn(settings.Values, name);
        bool isAdded = value is not null && !reads.Changes.Start.ContainsKey(name);

        // Options that were built before a list item existed never asked for it. That a later build did proves that they lack it.
        foreach (OptionsName options in uses.Select(static use => use.Reader.Options).OfType<OptionsName>().Distinct())
        {
            foreach (SettingReader holder in Holders.Select(kind => new SettingReader(kind, options)))
            {
                long builtAt = reads.BuiltAt(holder);
                SettingUse? use = Array.Find(uses, use => use.Reader == holder && use.ReadAt >= builtAt);
                bool LacksValue() => use is null ? isAdded || (value is not null && builtAt >= change.First) : !Has(use);
                if (builtAt >= change.Last && (use is not null || value is null))
                    yield return new(Rebuilt, holder.OptionsText);
                else if (builtAt > 0 && builtAt < change.Last && LacksValue())
                    yield return new(holder.Kind is ReaderKind.Options or ReaderKind.Monitor ? OldValue : NotReadAgain, holder.OptionsText);
            }
        }

        SettingUse? atStartup = Array.Find(uses, static use => use.Reader == SettingReader.Startup);
        SettingUse? direct = Array.Find(uses, static use => use.Reader == SettingReader.Direct);
        if (atStartup is null ? isAdded && IsItemOfListReadAtStartup(name, change) : atStartup.HasDiffered || !Has(atStartup))
            yield return new(OldValue);

        // A deleted item is never read again. Its reader notices the deletion by listing the section.
        bool isListed = value is null && (direct ?? atStartup) is not null
            && reads.Around(name).Any(use => use.Reader == SettingReader.Direct && use.ListedAt >= change.Last);
        if (isListed || (direct ?? atStartup)?.ReadAt >= change.Last)
            yield return new(ReadAgain);
        else if (direct is not null)
            yield return new(NotReadAgain);

        bool Has(SettingUse use) => !isList && (use.Value ?? neighbors.Inherited(name)) == neighbors.ValueOf(name, settings);
    }

    private bool IsItemOfListReadAtStartup(string name, SettingChange change)
    {
        for (string item = name; ConfigurationPath.GetParentPath(item) is { } list; item = list)
        {
            if (ConfigurationPath.GetSectionKey(item).All(char.IsAsciiDigit) && !ListedAtStartup(item) && ListedAtStartup(list))
                return true;
        }

        return false;

        bool ListedAtStartup(string section) =>
            reads[section].Any(use => use.Reader == SettingReader.Startup && use.ListedAt > 0 && use.ListedAt < change.First);
    }
}
