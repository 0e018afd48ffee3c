using System.Text.RegularExpressions;
using Etcd.Configuration.Mapping;

namespace Etcd.Configuration.Management;

/// <summary>
/// Classifies a setting by the words in its name. A name that mentions a secret counts as a secret, unless it is known to only
/// describe one, as <c>PasswordLength</c> does: showing a secret costs more than masking a harmless value. The patterns match
/// lowercase words separated by spaces. A name such as <c>DBPASS</c> is one word, so a pattern may begin anywhere in a word,
/// and its spaces are optional.
/// </summary>
internal static partial class SecretNames
{
    private const RegexOptions Words = RegexOptions.ExplicitCapture;

    // Short patterns must end their word, or Passport and Keycloak would match. A common qualifier may follow, as in DBPASSPROD.
    private const string End = @"(prod|production|staging|dev|test|live|old|new|value|hash|hex|base)?\b";

    private const string OrdinaryWord = @"\b((by|com|encom|sur|tres|over|under|low|high|band|multi)pass|spin|compat|(ar)?kansas|oauth)";

    private const string Strong = @"pa?ss?w(o?r?d|ort)(?!less)|pass ?(phrase|code)|pwr?d|secret(?!ar)|credential|authorization"
        + $@"|connection ?string|web ?hook|(pass(?! through)|p(a?ss?)?w|(?<!to)pword|creds?)(?<!{OrdinaryWord}){End}";

    // Unlike these, a plain key or token may be a header's name, and a connection string a host's.
    private const string Certain = $"(?!connection|web ?hook|authorization)({Strong})|(api|access|auth|bearer|refresh) ?tokens?{End}"
        + "|(api|access|account|private|signing|encryption|license|jwt|master|admin|shared|client|app|auth|primary|secondary) ?key"
        + @"|salt|pepper|\b(pin|psk|hmac|sas|pat|mnemonic|seed)\b";

    [GeneratedRegex(@"[^\p{L}]+|(?<=\p{Ll})(?=\p{Lu})|(?<=\p{Lu})(?=\p{Lu}\p{Ll}{2})")]
    private static partial Regex WordBreak { get; }

    [GeneratedRegex(
        $"{Strong}|(api|access|account|private|signing|encryption|license)key|(api|access|auth|bearer|refresh)token"
            + "|(keys?|tokens?|salt|pepper|dsn|signature|pin(code)?|sig|sas|pat|psk|hmac|mnemonic|conn ?str(ing)?|otp ?seed)"
            + $"(?<!{OrdinaryWord}){End}",
        Words)]
    private static partial Regex Secret { get; }

    [GeneratedRegex(
        $"(auth|auth(entication)? ?header|cookie|jwt|bearer|pfx|(access|auth|recovery|activation) ?codes?|seed ?phrase)(?<!{OrdinaryWord})$",
        Words)]
    private static partial Regex SecretLeaf { get; }

    [GeneratedRegex($@"{Strong}|(keys?|tokens?)$", Words)]
    private static partial Regex SecretSection { get; }

    // The names in these sections are arbitrary, so they say nothing about the values.
    [GeneratedRegex(@"(connection ?strings|secrets|passwords|(api|access|signing|secret) ?(keys|tokens))$", Words)]
    private static partial Regex Collection { get; }

    [GeneratedRegex(
        @"\b(partition|row|sort|range|routing|cache|foreign|public|idempotency|shard|sharding|lookup|resource|hot|mon|tur) ?keys?\b"
            + @"|\bkey (vault|space|ring)\b|\bpass through\b",
        Words)]
    private static partial Regex OtherMeaning { get; }

    [GeneratedRegex(
        @"\b(name|path|file|directory|type|format|algorithm|prefix|delimiter|separator|mode|provider|scheme|policy|issuer|audience"
            + @"|(key|client|tenant) id)$|^(?!.*hook).*\b(url|uri|endpoint|host)$",
        Words)]
    private static partial Regex Description { get; }

    [GeneratedRegex(
        @"\b(max|min|maximum|minimum|required|per|tokens|length|size|count|limit|lifetime|lifespan|timeout|ttl|expiry|expiration|expires"
            + @"|interval|duration|age|attempts|retries|iterations|rounds|version|port|ms|seconds|minutes|hours|days)\b",
        Words)]
    private static partial Regex Quantity { get; }

    [GeneratedRegex(@"\A\s*-?[0-9]{1,9}([.:][0-9]+)*(ms|[smhd])?\s*\z", Words)]
    private static partial Regex Amount { get; }

    // A GUID, or a long run of letters and digits. Such a value is not considered harmless just because of its name.
    [GeneratedRegex(@"[0-9a-f]{8}(-[0-9a-f]{4}){3}-|(?<![a-z0-9])(?=[a-z]*[0-9])(?=[0-9]*[a-z])[a-z0-9]{16}",
        Words | RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Opaque { get; }

    [GeneratedRegex(Strong, Words)]
    private static partial Regex StrongWord { get; }

    [GeneratedRegex($"({Strong})$", Words)]
    private static partial Regex StrongEnd { get; }

    [GeneratedRegex($@"({Certain})( ?key)?s?$|\b(secrets|passwords|credentials)\b", Words)]
    private static partial Regex UnambiguousSection { get; }

    [GeneratedRegex(Certain, Words)]
    private static partial Regex Unambiguous { get; }

    [GeneratedRegex("conn(ection)?[_-]?str(ings?)?|dsn", Words | RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Connection { get; }

    [GeneratedRegex("conn(ection)?[_-]?str(ings?)?|web[_-]?hook|authorization(?=.)", Words | RegexOptions.IgnoreCase | RegexOptions.CultureInvariant)]
    private static partial Regex Topic { get; }

    /// <summary>Whether a name indicates a secret for any reason other than a topic whose settings are mostly harmless, such as webhooks.</summary>
    public static bool MatchesBeyondTopic(string name, string value) => Matches(Topic.Replace(name, " other "), value);

    /// <summary>
    /// Whether a name indicates a secret for any reason other than naming a connection string. A password may look like a
    /// connection string.
    /// </summary>
    public static bool MatchesBeyondConnection(string name, string value) =>
        Connection.IsMatch(name) ? StrongWord.IsMatch(WordsOf(Connection.Replace(name, " "))) : Matches(name, value);

    /// <summary>Whether a name says that any value is a secret, even an ordinary word.</summary>
    /// <remarks>A section says so only if it ends in the secret or has its plural, unlike PasswordReset.</remarks>
    public static bool IsUnambiguous(string name) => PartsOf(name) is [.. var sections, var leaf]
        && (Unambiguous.IsMatch($"{sections.LastOrDefault()?.Split(' ')[^1]} {leaf}") || sections.Any(UnambiguousSection.IsMatch));

    /// <param name="name">A name or a key.</param>
    /// <param name="value">Its value; null if it is unknown.</param>
    /// <param name="isInText">Whether the name was found within a value, where <c>auth:</c> may be a section or a host.</param>
    public static bool Matches(string name, string? value, bool isInText = false)
    {
        if (value is not null && (IsSwitch(name, value) || IsLogLevel(name, value)))
            return false;

        bool isOpaque = value is not null && Opaque.IsMatch(value);
        string[] parts = [.. PartsOf(name).Select(words => isOpaque ? words : OtherMeaning.Replace(words, "other"))];
        if (parts is not [.. var sections, var leaf])
            return false;
        if (sections.Any(Collection.IsMatch))
            return true;

        bool isDescription = Description.IsMatch(leaf) && !sections.Any(section => section.Contains("hook", StringComparison.Ordinal))
            // The URL of an identity provider has a tenant's GUID.
            && !(isOpaque && (!value!.Contains("://", StringComparison.Ordinal) || StrongWord.IsMatch(leaf)));
        bool isQuantity = Quantity.IsMatch(leaf) && !StrongEnd.IsMatch(leaf) && (value is null ? leaf != "tokens" : Amount.IsMatch(value));
        bool isSecretLeaf = !isInText && SecretLeaf.IsMatch(leaf) && value?.Contains("://", StringComparison.Ordinal) != true;
        return !isDescription && !isQuantity && (isSecretLeaf || Secret.IsMatch(leaf) || sections.Any(SecretSection.IsMatch));
    }

    private static bool IsSwitch(string name, string value) => bool.TryParse(value, out _)
        || (FlagValues.ParseSwitch(value) is not null && FlagPart.Of("", name.Replace('/', ':')) is { Path: [] or ["ENABLED"] });

    // Categories have names such as Microsoft.AspNetCore.Authorization.
    private static bool IsLogLevel(string name, string value) => name.Contains("Level", StringComparison.OrdinalIgnoreCase)
        && value.ToUpperInvariant() is "TRACE" or "VERBOSE" or "DEBUG" or "INFORMATION" or "WARNING" or "ERROR" or "CRITICAL" or "FATAL" or "NONE";

    // An index has no words, so a list's items are judged by the list's name.
    private static string[] PartsOf(string name) =>
        [.. name.Split(':', '/').SelectMany(static part => part.Split("__")).Select(WordsOf).Where(static words => words.Length > 0)];

    private static string WordsOf(string part) =>
        string.Join(' ', WordBreak.Split(part).Where(word => word.Length > 0)).ToLowerInvariant();
}
