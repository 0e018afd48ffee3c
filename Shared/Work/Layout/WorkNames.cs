using System.Text.RegularExpressions;

namespace Etcd.Client;

/// <summary>
/// Expands the placeholder in names, and escapes a name into one segment of a key and back, so that "a" and "a/b" share no
/// keys. Semaphores use the same escaping.
/// </summary>
internal static partial class WorkNames
{
    public static string Escape(string name) => name.Replace("%", "%25", StringComparison.Ordinal).Replace("/", "%2F", StringComparison.Ordinal);

    public static string Unescape(string level) => level.Replace("%2F", "/", StringComparison.Ordinal).Replace("%25", "%", StringComparison.Ordinal);

    /// <summary>Replaces <c>[service]</c> if the service has a name, and <c>[[service]]</c> with a literal <c>[service]</c>.</summary>
    public static string Expand(string name, string? service) =>
        Placeholder().Replace(name, match => match.Groups[1].Success ? match.Groups[1].Value : string.IsNullOrEmpty(service) ? match.Value : service);

    /// <summary>Writes a name so that <see cref="Expand"/> returns it unchanged.</summary>
    public static string Quote(string name) => Placeholder().Replace(name, "[$0]");

    public static bool HasPlaceholder(string name) => Placeholder().Matches(name).Any(static match => !match.Groups[1].Success);

    [GeneratedRegex(@"\[(\[service\])\]|\[service\]", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Placeholder();
}
