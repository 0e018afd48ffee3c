using System.Text.RegularExpressions;

namespace Etcd.Configuration.Management;

/// <summary>Recognizes secrets by their form, whatever the setting's name.</summary>
internal static partial class SecretValues
{
    private const RegexOptions AnyCase = RegexOptions.IgnoreCase | RegexOptions.CultureInvariant | RegexOptions.ExplicitCapture;

    // Credentials in a URL, also with an unescaped slash; in the DSNs of Go's MySQL driver and of Oracle; for curl; in a header.
    [GeneratedRegex(
        @"://[^/\s:@]*:[^/\s@]+@|://[^/\s:@]*:(?![0-9]+[/;,""])[^\s@]{1,256}@|://[^/\s@;,""]+@|(?<!https?)://[^\s@;,""]{1,256}@"
            + @"|@(tcp|unix)\(|jdbc:oracle:\w+:[^@\s]|^\w+/[^\s@/]+@(//|[\w.-]+:[0-9]+[/:])|\s(-u|--user)\s*[^\s:]+:\S"
            + @"|^Bearer\s|^Basic\s[\w+/]{12,}=*$|^(Token|ApiKey|SSWS|Splunk)\s[\w+/.-]{16,}=*$",
        AnyCase)]
    private static partial Regex Credential { get; }

    // A PEM key; PEM or DER in base64; a password hash; a JWT; well-known token prefixes.
    [GeneratedRegex(
        @"PRIVATE KEY( BLOCK)?-----|^(LS0tLS1CRUdJT|MII[\w+/]{60})|\$(2[aby]|argon2\w*|apr1)\$"
            + @"|\b(eyJ[\w-]{10}|A[KS]IA[A-Z0-9]{16}|AIza[\w-]{30}|gh[pousr]_\w{20}|github_pat_|glpat-|xox[abp]-|xapp-|whsec_|[sr]k[_-][\w-]{16}"
            + @"|(SG\.|hv[sb]\.|npm_|hf_|pypi-|shpat_|dop_v1_|dckr_pat_|glsa_|GOCSPX-|AGE-SECRET-KEY-)[\w-]{20})",
        RegexOptions.ExplicitCapture)]
    private static partial Regex Token { get; }

    // In a connection string, query, document, XML element or command line. The lookahead leaves values and attributes to be searched further.
    [GeneratedRegex(
        """(?=((?<![\w.-])(?<name>(?>[\w.-]+))\\?["']?\s*[=:]|<(?<name>(?>[\w.:-]+))[^<>]{0,256}>|(?<!\S)--?(?<name>(?>[\w.-]+))\s)"""
            + """\s*["']?(?<value>[^"';&,}<\r\n]{0,64}))""",
        AnyCase)]
    private static partial Regex Assignment { get; }

    [GeneratedRegex("""https?://(?<host>[^/?\s"']*)(?<rest>[^\s"']*)""", AnyCase)]
    private static partial Regex Url { get; }

    // A parameter that authorizes the call, a webhook's id, or a long run of letters and digits. A GUID's runs are shorter.
    [GeneratedRegex(
        @"[?&](code|auth|jwt)=|hooks?\w*/[^/]|/bot[0-9]+:|(?<![a-z0-9])(?=[a-z]*[0-9])(?=[0-9]*[a-z])[a-z0-9]{16}", AnyCase)]
    private static partial Regex TokenInUrl { get; }

    [GeneratedRegex(@"sealed:jwe:[\w.-]+")]
    private static partial Regex SealedValue { get; }

    // A small number, or a TimeSpan.
    [GeneratedRegex(@"\A([0-9]{1,2}|([0-9]+\.)?[0-9]{1,2}:[0-9]{2}:[0-9]{2})\z", AnyCase)]
    private static partial Regex Measure { get; }

    // A user before a host, or a word of six or more letters and digits that has both.
    [GeneratedRegex("@|(?<![a-z0-9])(?=[a-z]*[0-9])(?=[0-9]*[a-z])[a-z0-9]{6}", AnyCase)]
    private static partial Regex PossibleCredential { get; }

    [GeneratedRegex(@"\Ax(-[a-z0-9]{1,12}){1,5}\z", AnyCase)]
    private static partial Regex HeaderName { get; }

    // Shorter than a signing key of 32 bytes. A word has a vowel, and no five consonants in a row, which few random letters manage.
    [GeneratedRegex(
        @"\A(?=.{1,31}\z)(?!.*((?i:secret|passw)|[b-df-hj-np-tv-xz]{5}))"
            + @"(?>(?=[A-Z]?[a-z]*[aeiouy]|[AEIOU])[A-Za-z][a-z]{1,13}(?![a-z])|[A-Z]{2,8}(?![a-z])(?![A-Z]{2})|[A-Za-z](?![A-Za-z])|[ ._=-])+\z",
        RegexOptions.ExplicitCapture)]
    private static partial Regex Words { get; }

    public static bool IsMeasure(string value) => Measure.IsMatch(value);

    /// <summary>Whether a value reads like a name, such as X-Request-Id or AzureIdentity.</summary>
    public static bool IsOrdinaryText(string value) => Words.IsMatch(value) || HeaderName.IsMatch(value);

    public static bool MayHaveCredential(string value) => PossibleCredential.IsMatch(value);

    /// <summary>Replaces each sealed value in a text with a boolean, which is never classified as a secret.</summary>
    public static string WithoutSealed(string text) => SealedValue.Replace(text, "true");

    public static bool AreIn(string value) =>
        HasCredential(value) || Url.Matches(value).Any(url => IsSecretUrl(url.Groups["host"].Value, url.Groups["rest"].Value));

    /// <summary>Unlike <see cref="AreIn(string)"/>, this leaves out URLs that only may be secret, as a webhook's is.</summary>
    public static bool HasCredential(string value) => Credential.IsMatch(value) || Token.IsMatch(value)
        || AreIn([.. Assignment.Matches(value).Select(pair => (pair.Groups["name"].Value, pair.Groups["value"].Value)).Distinct()]);

    private static bool AreIn((string Name, string Value)[] pairs) =>
        pairs.Any(pair => SecretNames.Matches(pair.Name, pair.Value, isInText: true)) || SecretLabels.AreIn(pairs);

    private static bool IsSecretUrl(string host, string rest) =>
        TokenInUrl.IsMatch(rest) || (rest.Length > 1 && host.Contains("hook", StringComparison.OrdinalIgnoreCase));
}
