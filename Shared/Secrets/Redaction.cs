using System.Text.RegularExpressions;

namespace Etcd.Server.Primitives;

/// <summary>
/// Redacts secrets that appear outside declared secret settings: in URLs, and in arguments that could not be parsed. The tools
/// compile this file too.
/// </summary>
internal static partial class Redaction
{
    public const string Mask = "***";

    /// <summary>No URL here needs credentials. Refusing them on entry keeps them out of every message that quotes a URL.</summary>
    public const string UrlRefusal = "a URL must not contain credentials or a query";

    [GeneratedRegex(
        """
        (?<!unixs?)://(
            [^/,]*@                               # http://token@host
          | [^/:,\[]*:(?!\d+[/,]).*@              # s3://key:se/cret@bucket, but not a port
          | [^,]*\?)                              # https://host?signature=..
        | (^|,)[^,/:=]+:(?!/).*@[^,/=]+:\d+(,|$)  # user:password@host:2379
        """,
        RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture)]
    private static partial Regex UrlCredentials { get; }

    [GeneratedRegex(@"(?<=\w[=:\s]).+", RegexOptions.Singleline)]
    private static partial Regex AfterName { get; }

    /// <summary>Whether a URL, or a list of them, has user information or a query.</summary>
    public static bool HasUrlCredentials(string value) => value.AsSpan().ContainsAny('@', '?') && UrlCredentials.IsMatch(value);

    /// <summary>Masks a value with URL credentials entirely, because an unescaped password has no clear end.</summary>
    public static string OfValue(string value) => HasUrlCredentials(value) ? Mask : value;

    /// <summary>Keeps only the name of an unknown argument, which may be a misspelled secret: <c>--pasword=***</c>.</summary>
    public static string OfUnknown(string argument) => AfterName.Replace(argument, Mask);
}
