using System.Text.RegularExpressions;
using Etcd.Configuration.Management;

namespace Etcd.Configuration;

/// <summary>A heuristic that keeps secrets off screens and out of CI logs. It is not access control.</summary>
public static partial class EtcdSecrets
{
    private const RegexOptions AnyCase = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture;

    // A URL with credentials; a PEM key; an Authorization header; a JWT; well-known token prefixes.
    [GeneratedRegex(
        @"://[^/\s:@]*:[^/\s@]+@|https?://[^/\s@]+@|PRIVATE KEY-----|^Bearer\s|^Basic\s[\w+/]{12,}=*$"
            + @"|\b(?-i:eyJ[\w-]{10}|AKIA[A-Z0-9]{16}|AIza[\w-]{30}|gh[pousr]_\w{20}|github_pat_|glpat-|xox[abp]-|whsec_|sk[_-][\w-]{16})",
        AnyCase)]
    private static partial Regex Credential { get; }

    // In a connection string, query or document. The lookahead leaves the value to be searched for further assignments.
    [GeneratedRegex("""(?<![\w.-])(?<name>(?>[\w.-]+))\\?["']?\s*[=:](?=\s*["']?(?<value>[^"';&,}\r\n]{0,64}))""", AnyCase)]
    private static partial Regex Assignment { get; }

    [GeneratedRegex("""https?://(?<host>[^/?\s"']*)(?<rest>[^\s"']*)""", AnyCase)]
    private static partial Regex Url { get; }

    // A parameter that authorizes the call, a webhook's id, or a long run of letters and digits. A GUID's runs are shorter.
    [GeneratedRegex(
        @"[?&](code|auth|jwt)=|hooks?\w*/[^/]|/bot[0-9]+:|(?<![a-z0-9])(?=[a-z]*[0-9])(?=[0-9]*[a-z])[a-z0-9]{16}", AnyCase)]
    private static partial Regex TokenInUrl { get; }

    /// <summary>Whether a setting looks like a password, key, token or connection string, or like a document that contains one.</summary>
    /// <param name="name">The setting's name or key.</param>
    /// <param name="value">Its value; null to judge by the name alone.</param>
    public static bool LooksSecret(string name, string? value)
    {
        ArgumentNullException.ThrowIfNull(name);
        return SecretNames.Matches(name, value) || (value is not null && ContainsSecret(value));
    }

    private static bool ContainsSecret(string value) => Credential.IsMatch(value)
        || Url.Matches(value).Any(url => IsSecretUrl(url.Groups["host"].Value, url.Groups["rest"].Value))
        || Assignment.Matches(value).Any(pair => SecretNames.Matches(pair.Groups["name"].Value, pair.Groups["value"].Value));

    private static bool IsSecretUrl(string host, string rest) =>
        TokenInUrl.IsMatch(rest) || (rest.Length > 1 && host.Contains("hook", StringComparison.OrdinalIgnoreCase));
}
