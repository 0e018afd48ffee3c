namespace Etcd.Configuration.Formats;

/// <summary>
/// The history's key layout. It lies next to the top folder, so no provider of that folder or of a subfolder reads or watches it. A prefix
/// permission that covers the history either covers the whole top folder too, or was granted for the history itself.
/// </summary>
/// <example>
/// <code language="text">
/// config/Orders/Limit                  a setting
/// config@history/Orders/Limit@value    its last recorded value, which reveals outside changes after a compaction
/// config@history/Orders/@ID@change     an EtcdSettingsHistoryEntry as JSON; revision 0 stands for this key's create revision
/// config@history/Orders/@seed          the last seed as JSON: a hash per setting
/// config@history/Orders/@import        the last imported values; see ManualEdits
/// </code>
/// </example>
internal static class HistoryKeys
{
    public const string ValueSuffix = "@value";
    public const string EntrySuffix = "@change";

    private const string Folder = "@history";

    public static string Of(string key) => key.Insert(key.IndexOf('/', StringComparison.Ordinal), Folder);

    /// <summary>The folder of settings that a key of the history belongs to.</summary>
    public static string FolderOf(string key) => key[..(key.LastIndexOf('/') + 1)].Remove(key.IndexOf('/', StringComparison.Ordinal) - Folder.Length, Folder.Length);

    public static string Value(string key) => Of(key) + ValueSuffix;

    public static string Entries(string prefix) => Of(prefix) + "@";

    public static string NewEntry(string prefix) => $"{Entries(prefix)}{Guid.NewGuid():N}{EntrySuffix}";

    public static string Seed(string prefix) => Of(prefix) + "@seed";

    public static string Import(string prefix) => Of(prefix) + "@import";

    /// <summary>The folders that enclose a prefix, outermost first.</summary>
    public static IEnumerable<string> ParentsOf(string prefix) =>
        Enumerable.Range(0, prefix.Length - 1).Where(index => prefix[index] == '/').Select(slash => prefix[..(slash + 1)]);
}
