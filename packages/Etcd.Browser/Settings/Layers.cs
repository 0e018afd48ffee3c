using Etcd.Browser.Permissions;
using Etcd.Client;

namespace Etcd.Browser.Settings;

/// <summary>As in instance reports, a layer is a prefix if it ends with a slash, and otherwise a single key.</summary>
internal static class Layers
{
    public static bool IsPrefix(string layer) => layer.EndsWith('/');

    /// <summary>Whether a layer is that of one service in one environment, and follows the service's own.</summary>
    public static bool Refines(string layer, string below) => layer.StartsWith(below.TrimEnd('/') + "@", StringComparison.Ordinal);

    public static bool Contains(string layer, string key) => IsPrefix(layer) ? key.StartsWith(layer, StringComparison.Ordinal) : key == layer;

    /// <summary>The folder whose history records the layer's changes; empty for a top-level key, which has none.</summary>
    public static string FolderOf(string layer) => layer[..(layer.LastIndexOf('/') + 1)];

    public static EtcdRange RangeOf(string layer) => layer == "" || IsPrefix(layer) ? EtcdRange.Prefix(layer) : EtcdRange.Single(layer);

    public static string HistoryOf(string folder) => RecordsOf(folder, "@history");

    public static string CandidatesOf(string folder) => RecordsOf(folder, "@rollout");

    /// <summary>Whether a user may save changes to a folder's settings. Each also writes a history entry.</summary>
    public static bool MayEdit(this Access access, string folder) =>
        folder != "" && access.MayChange(EtcdRange.Prefix(folder)) && access.MayChange(EtcdRange.Prefix(HistoryOf(folder)));

    /// <summary>A prefix that rollouts in a folder write, and that a user may not; null if there is none.</summary>
    public static string? MissingForRollouts(this Access access, string folder) =>
        Array.Find([HistoryOf(folder), CandidatesOf(folder)], prefix => !access.Writable.Covers(prefix));

    public static string CommonFolder(string one, string other) => FolderOf(one[..one.AsSpan().CommonPrefixLength(other)]);

    private static string RecordsOf(string folder, string kind) => folder.Insert(folder.IndexOf('/', StringComparison.Ordinal), kind);
}
