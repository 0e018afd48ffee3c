using Etcd.Configuration.Formats;
using Etcd.Configuration.Parsing;

namespace Etcd.Configuration.Management;

/// <summary>Converts between a file's lists and their <see cref="WholeList"/> markers. Flags need none, because they always replace others.</summary>
internal static class ListMarkers
{
    private static readonly StringComparer Names = StringComparer.OrdinalIgnoreCase;

    /// <summary>Adds a marker for each outermost list that a file defines.</summary>
    public static FileSettings AddTo(FileSettings file, FolderSnapshot stored)
    {
        if (WholeList.In(file).FirstOrDefault() is { } reserved)
            throw new EtcdConfigurationException($"The value of '{reserved}' cannot be '{file[reserved]}', because that text marks a list.");

        FileSettings marked = KeepEmpty(file, stored);
        HashSet<string> written = new(file.Lists ?? [], Names), lists = new(ListSections.DefinedBy(file, stored.Settings.Keys), Names);
        HashSet<string> parents = new(file.Keys.SelectMany(SettingName.ParentsOf), Names);
        HashSet<string?> withProperties = new(parents.Select(parent => WholeList.Around(parent, lists)), Names);
        foreach (string list in lists.Where(list => WholeList.Around(list, lists) is null && !IsInFlag(stored.Prefix, list)))
        {
            // Without list syntax, the properties of an item are the usual way to override only those of a lower layer.
            bool mayBePatch = !written.Contains(list) && withProperties.Contains(list);
            bool hasValue = file.GetValueOrDefault(list) is { } value && (value.Length > 0 || parents.Contains(list));
            if (!hasValue && (!mayBePatch || WholeList.IsMarker(stored.Settings.GetValueOrDefault(list))))
                marked[list] = parents.Contains(list) ? WholeList.WithItems : WholeList.Empty;
        }

        // Of the other stored lists, one that gets a named child becomes an ordinary section. One that the file has in full stays whole.
        HashSet<string> named = new(
            from setting in file
            where setting.Value is not null && !stored.Settings.ContainsKey(setting.Key)
            from parent in SettingName.ParentsOf(setting.Key)
            where !setting.Key[(parent.Length + 1)..].Split(':')[0].All(char.IsAsciiDigit)
            select parent,
            Names);
        HashSet<string> incomplete = new(stored.Settings.Keys.Where(name => !file.ContainsKey(name)).SelectMany(SettingName.ParentsOf), Names);
        foreach (string list in WholeList.In(stored.Settings).Where(list => !marked.ContainsKey(list) && WholeList.Around(list, lists) is null))
        {
            if (named.Contains(list))
                marked[list] = stored.Settings[list] is WholeList.Empty ? "" : null;
            else if (parents.Contains(list) && !incomplete.Contains(list))
                marked[list] = WholeList.WithItems;
        }

        HashSet<string> whole = WholeList.In(marked);
        foreach (string inner in whole.Where(list => !file.ContainsKey(list) && WholeList.Around(list, whole) is not null))
            marked.Remove(inner);
        return marked;
    }

    /// <summary>An empty text empties a list, which stays whole if it was.</summary>
    public static FileSettings KeepEmpty(FileSettings settings, FolderSnapshot stored)
    {
        var marked = FileSettings.Copy(settings);
        foreach (string name in settings.Keys.Where(name => settings[name] is "" && WholeList.IsMarker(stored.Settings.GetValueOrDefault(name))))
            marked[name] = WholeList.Empty;
        return marked;
    }

    /// <summary>Stored settings as a file, in which only whole lists are lists.</summary>
    public static FileSettings RemoveFrom(Dictionary<string, string?> stored, string prefix)
    {
        HashSet<string> whole = WholeList.In(stored);
        HashSet<string> parents = new(stored.Keys.SelectMany(SettingName.ParentsOf), Names);
        IEnumerable<string> inner = ListSections.In(stored.Keys).Where(list => WholeList.Around(list, whole) is not null || IsInFlag(prefix, list));
        var file = new FileSettings(stored) { Lists = [.. whole, .. inner] };
        foreach (string list in whole)
        {
            if (parents.Contains(list))
                file.Remove(list);
            else
                file[list] = "";
        }

        return file;
    }

    private static bool IsInFlag(string prefix, string list) => FlagPart.Of(prefix, list + ":0") is not null;
}
