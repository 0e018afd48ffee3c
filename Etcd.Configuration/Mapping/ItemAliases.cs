namespace Etcd.Configuration.Mapping;

/// <summary>
/// Keeps the binder away from the items that a whole list replaces. Only null hides an earlier source's value, and the binder would
/// assign that null over a property's initializer. So an item that has something to hide is listed under a padded index, such as
/// <c>00</c> for <c>0</c>, where no other source has anything. It keeps its order, and stays readable by its own name. Thread-safe.
/// </summary>
/// <param name="padding">Zeros. Their number must differ among the providers of a configuration.</param>
/// <param name="needsAlias">Decides for an item with properties, whose index an earlier source has too.</param>
internal sealed class ItemAliases(string padding, Func<ListItem, SettingsSnapshot, bool> needsAlias)
{
    /// <summary>The name without the alias that it may contain.</summary>
    public string Resolve(string name, SettingsLookup lookup)
    {
        if (lookup.ListAround(name) is not { } list)
            return name;
        ReadOnlySpan<char> rest = name.AsSpan(list.Length + 1);
        bool isPadded = rest.Length > padding.Length && rest.StartsWith(padding, StringComparison.Ordinal) && rest[padding.Length] != ':';
        if (!isPadded)
            return name;
        string item = $"{list}:{rest.ToString().Split(':')[0]}";
        bool isStored = HasProperties(item, lookup) || lookup.Settings.Values.ContainsKey(item);
        return isStored ? name : name.Remove(list.Length + 1, padding.Length);
    }

    /// <summary>Replaces the children of a section with their aliases, where they need one.</summary>
    public void Apply(List<string> children, string[] earlier, string section, SettingsLookup lookup)
    {
        if (earlier.Length == 0 || lookup.ListAround(section + ":")?.Length != section.Length)
            return;
        HashSet<string> replaced = [.. earlier.Where(static key => key.All(char.IsAsciiDigit))];
        for (int i = 0; i < children.Count; i++)
        {
            var item = new ListItem(section, children[i], padding + children[i]);
            if (replaced.Contains(item.Index) && HasProperties(item.Name, lookup) && needsAlias(item, lookup.Settings))
                children[i] = item.Alias;
        }
    }

    private static bool HasProperties(string item, SettingsLookup lookup) => lookup.Settings.Index.ChildrenOf(item).Count > 0;
}

internal sealed record ListItem(string List, string Index, string Alias)
{
    public string Name => $"{List}:{Index}";
}
