using System.Globalization;
using Etcd.Configuration.Parsing;

namespace Etcd.Configuration.Management;

/// <summary>Recognizes lists among flat settings, where a list is just a section whose names count up from 0 without a gap.</summary>
internal static class ListSections
{
    // Deleted items leave gaps in a list. Higher numbers with gaps are names, such as status codes.
    private const int IndexOfGappedListMax = 100;

    private static readonly StringComparer Names = StringComparer.OrdinalIgnoreCase;

    public static IEnumerable<string> In(IEnumerable<string> names) =>
        from children in names.SelectMany(SettingName.ParentsOf, (name, parent) => (Parent: parent, Child: ItemOf(parent, name)))
            .GroupBy(pair => pair.Parent, pair => pair.Child, Names)
        let items = children.ToHashSet(Names)
        where Enumerable.Range(0, items.Count).All(index => items.Contains($"{children.Key}:{index.ToString(CultureInfo.InvariantCulture)}"))
        select children.Key;

    /// <summary>The sections that a file has as lists.</summary>
    public static IEnumerable<string> Of(IReadOnlyDictionary<string, string?> file) => FlatListsIn(file).Concat((file as FileSettings)?.Lists ?? []);

    /// <summary>The lists that a file defines whole.</summary>
    public static IEnumerable<string> DefinedBy(IReadOnlyDictionary<string, string?> file, IEnumerable<string> stored) =>
        FlatListsIn(file).Except(PatchedBy(file, stored), Names).Concat((file as FileSettings)?.Lists ?? []);

    /// <summary>
    /// The lists in which a file without list syntax sets only part of an item. <c>WriteTo__0__Args__path</c> is the usual way to
    /// override one property, and the rest of the list must be kept. So must a stored section that is not a list, such as limits by
    /// status code.
    /// </summary>
    public static IEnumerable<string> PatchedBy(IReadOnlyDictionary<string, string?> file, IEnumerable<string> stored)
    {
        var named = file.Keys.SelectMany(SettingName.ParentsOf).ToHashSet(Names);
        IEnumerable<string> incomplete =
            from name in stored
            where !file.ContainsKey(name)
            from parent in SettingName.ParentsOf(name)
            where named.Contains(ItemOf(parent, name))
            select parent;
        IEnumerable<string> dictionaries =
            from name in stored
            from parent in SettingName.ParentsOf(name)
            where !(int.TryParse(ItemOf(parent, name).AsSpan(parent.Length + 1), NumberStyles.None, CultureInfo.InvariantCulture, out int index)
                && index < IndexOfGappedListMax)
            select parent;
        return FlatListsIn(file).Intersect(incomplete.Concat(dictionaries.Except(In(stored), Names)), Names);
    }

    private static IEnumerable<string> FlatListsIn(IReadOnlyDictionary<string, string?> file) =>
        In(file.Keys.Where(name => FileSettings.IsFlat(file, name))).Except((file as FileSettings)?.Lists ?? [], Names);

    // "a:0" for the parent "a" and the name "a:0:b".
    private static string ItemOf(string parent, string name) => name.IndexOf(':', parent.Length + 1) is >= 0 and int end ? name[..end] : name;
}
