namespace Etcd.Configuration.Mapping;

/// <summary>Converts between a setting's name and its key below a prefix: <c>Types:text/css</c> is <c>Types/text~slash~css</c>.</summary>
internal static class KeyPath
{
    /// <summary>Stands for a '/' within a name. Not %2F or ~1: keys that were written by hand contain those, and mean them literally.</summary>
    public const string Slash = "~slash~";

    public static string Of(string name) => name.Replace("/", Slash, StringComparison.Ordinal).Replace(':', '/');

    /// <summary>With another delimiter than '/', a key can contain a slash as it is.</summary>
    public static string ToName(string path, string delimiter = "/") => delimiter == "/"
        ? path.Replace('/', ':').Replace(Slash, "/", StringComparison.Ordinal)
        : path.Replace(delimiter, ":", StringComparison.Ordinal);
}
