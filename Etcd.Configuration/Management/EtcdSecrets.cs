using System.Text.RegularExpressions;

namespace Etcd.Configuration;

/// <summary>A heuristic that keeps secrets off screens and out of CI logs. It is not access control.</summary>
public static partial class EtcdSecrets
{
    private const string Words = "passw(or)?d|passphrase|pwd|secret|credential|authorization|connection_?string|webhook"
        + "|(api|access|account|private|signing|encryption|license)[_-]?key";

    [GeneratedRegex(
        $"{Words}|(keys?|tokens?|salt|dsn|(^|[^a-z])pass|(?-i:Pass))([:/]?[0-9]+)?$", RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex SecretName { get; }

    // An assignment in a connection string, query or document; a URL with a password; a PEM key; a JWT; well-known token prefixes.
    [GeneratedRegex(
        $$"""({{Words}}|key|token|\bpass|\bsig|signature)s?["']?\s*[=:]|://[^/\s:@]*:[^/\s@]+@|PRIVATE KEY-----|^Bearer\s"""
            + @"|\b(?-i:eyJ[\w-]{10}|AKIA[A-Z0-9]{16}|gh[pousr]_\w{20}|github_pat_|xox[abp]-|sk[_-][\w-]{16})",
        RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex SecretValue { get; }

    /// <summary>Whether a setting looks like a password, key, token or connection string, or like a document that contains one.</summary>
    /// <param name="name">The setting's name or key.</param>
    /// <param name="value">Its value; null to judge by the name alone.</param>
    public static bool LooksSecret(string name, string? value)
    {
        ArgumentNullException.ThrowIfNull(name);
        return SecretName.IsMatch(name) || (value is not null && SecretValue.IsMatch(value));
    }
}
