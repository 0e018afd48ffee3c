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

    public static string CommonFolder(string one, string other) => FolderOf(one[..one.AsSpan().CommonPrefixLength(other)]);
}
