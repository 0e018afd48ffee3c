using System.Runtime.CompilerServices;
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

    /// <summary>Replaces <c>[service]</c> with the service's name, and <c>[[service]]</c> with a literal <c>[service]</c>.</summary>
    /// <exception cref="ArgumentException">The name has the placeholder, but the service has no name.</exception>
    public static string Expand(string name, string? service) => string.IsNullOrEmpty(service) && HasPlaceholder(name)
        ? throw new ArgumentException(ExplainMissingService(name), nameof(name))
        : Placeholder().Replace(name, match => match.Groups[1].Success ? match.Groups[1].Value : service!);

    /// <summary>Reads a name or a prefix in a place that does not expand <c>[service]</c>.</summary>
    /// <exception cref="ArgumentException">It has the placeholder.</exception>
    public static string Literal(string name, [CallerArgumentExpression(nameof(name))] string? parameter = null) =>
        HasPlaceholder(name) ? throw new ArgumentException(Explain(name, "Write the service's name instead"), parameter) : Unquote(name);

    /// <summary>The message for a lock's name. Everything else that expands the placeholder always knows its service.</summary>
    public static string ExplainMissingService(string name) => Explain(name, "Set EtcdLocksOptions.ServiceName, as builder.AddEtcdClient does");

    /// <summary>Replaces <c>[[service]]</c> with <c>[service]</c>, and leaves the rest as it is.</summary>
    public static string Unquote(string name) => Placeholder().Replace(name, static match => match.Groups[match.Groups[1].Success ? 1 : 0].Value);

    /// <summary>Writes a name so that <see cref="Expand"/> returns it unchanged.</summary>
    public static string Quote(string name) => Placeholder().Replace(name, "[$0]");

    public static bool HasPlaceholder(string name) => Placeholder().Matches(name).Any(static match => !match.Groups[1].Success);

    private static string Explain(string name, string remedy) =>
        $"[service] in '{name}' is not expanded here, so all services would share it. {remedy}. To keep the literal text, write '{Quote(Unquote(name))}'.";

    [GeneratedRegex(@"\[(\[service\])\]|\[service\]", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Placeholder();
}
