using Etcd.Configuration.Parsing;

namespace Etcd.Configuration.Formats;

/// <summary>
/// The values that an import stores at a list's own key, so that the list replaces those of lower layers and earlier sources.
/// Without one, items merge by index, as everywhere in .NET. The application never reads these values.
/// </summary>
internal static class WholeList
{
    public const string WithItems = "(whole list)";
    public const string Empty = "(empty list)";

    public static bool IsMarker(string? value) => value is WithItems or Empty;

    /// <summary>What the application reads for a stored value.</summary>
    public static string? AsRead(string? value) => value switch { WithItems => null, Empty => "", _ => value };

    /// <summary>The outermost of some lists that contains a setting; null if none does. Their comparer must be one of .NET's.</summary>
    public static string? Around(string name, HashSet<string> lists)
    {
        for (int end = lists.Count == 0 ? -1 : name.IndexOf(':', StringComparison.Ordinal); end >= 0; end = name.IndexOf(':', end + 1))
        {
            if (lists.GetAlternateLookup<ReadOnlySpan<char>>().TryGetValue(name.AsSpan(0, end), out string? list))
                return list;
        }

        return null;
    }

    /// <summary>The marked lists that contain a setting.</summary>
    public static IEnumerable<string> AllAround(string name, IDictionary<string, string?> settings) =>
        SettingName.ParentsOf(name).Where(parent => settings.TryGetValue(parent, out string? value) && IsMarker(value));

    /// <summary>The names that have a marker.</summary>
    public static HashSet<string> In(IEnumerable<KeyValuePair<string, string?>> settings)
    {
        var lists = new HashSet<string>(StringComparer.OrdinalIgnoreCase);
        foreach ((string name, string? value) in settings)
        {
            if (IsMarker(value))
                lists.Add(name);
        }

        return lists;
    }
}
