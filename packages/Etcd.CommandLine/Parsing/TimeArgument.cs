using System.Globalization;
using System.Text.RegularExpressions;

namespace Etcd.CommandLine.Parsing;

/// <summary>A date, a time of day or both, as people type them and logs print them: <c>4:16</c>, <c>2026-05-01 04:16:28.5 +0200</c>.</summary>
/// <param name="Date">Null for today.</param>
/// <param name="TimeOfDay">Midnight for a bare date.</param>
/// <param name="Offset">The offset from UTC; null for local time.</param>
internal readonly partial record struct TimeArgument(DateOnly? Date, TimeOnly TimeOfDay, TimeSpan? Offset)
{
    private static readonly string[] TimeFormats = ["H:mm", "H:mm:ss.FFFFFFF", "h:mmtt", "h:mm:ss.FFFFFFFtt"];
    private static readonly string[] OffsetFormats = [@"hh\:mm", "hhmm", "hh"];
    private static readonly TimeSpan OffsetMax = TimeSpan.FromHours(14);

    // Digits beyond 100 ns are dropped. The lookahead keeps 2026-05-01-14:00 from being read as midnight at offset -14:00.
    [GeneratedRegex(
        """
        ^(?=\d) ((?<date>\d{4}-\d\d?-\d\d?) ([T\ ](?=\d) | (?=\ ?[ZUG]|$)))?
        ((?<time>\d\d?:\d\d(:\d\d)?) ((?<fraction>[.,]\d{1,7})\d*)? (\ ?(?<half>[AP]M))?)?
        (\ ?((?<utc>Z|UTC|GMT) | (?<sign>[+-])(?<offset>[\d:]+)))?$
        """,
        RegexOptions.IgnorePatternWhitespace | RegexOptions.ExplicitCapture)]
    private static partial Regex Pattern { get; }

    /// <summary>Null if the text is something else.</summary>
    public static TimeArgument? Parse(string text)
    {
        Match match = Pattern.Match(text.ToUpperInvariant());
        CultureInfo culture = CultureInfo.InvariantCulture;
        string time = Part("time") + Part("fraction").Replace(',', '.') + Part("half");
        (DateOnly date, TimeOnly timeOfDay, TimeSpan offset) = (default, default, default);
        bool isValid = match.Success
            && (!Has("date") || (DateOnly.TryParseExact(Part("date"), "yyyy-M-d", culture, default, out date) && date.Year is > 1970 and < 9999))
            && (!Has("time") || TimeOnly.TryParseExact(time, TimeFormats, culture, default, out timeOfDay))
            && (!Has("offset") || (TimeSpan.TryParseExact(Part("offset"), OffsetFormats, culture, out offset) && offset <= OffsetMax));
        if (!isValid)
            return null;

        offset = Part("sign") == "-" ? -offset : offset;
        return new TimeArgument(Has("date") ? date : null, timeOfDay, Has("utc") || Has("offset") ? offset : null);

        bool Has(string name) => match.Groups[name].Success;
        string Part(string name) => match.Groups[name].Value;
    }

    /// <summary>Today's date in the zone of this time.</summary>
    public DateOnly Today(TimeProvider clock) =>
        DateOnly.FromDateTime((Offset is { } offset ? clock.GetUtcNow().ToOffset(offset) : clock.GetLocalNow()).DateTime);

    /// <summary>
    /// The instants that it can mean, in order. A local time that daylight saving time skips has no instant, and a repeated one has two.
    /// </summary>
    public DateTimeOffset[] Instants(TimeProvider clock)
    {
        var wall = (Date ?? Today(clock)).ToDateTime(TimeOfDay);
        TimeZoneInfo zone = clock.LocalTimeZone;
        TimeSpan[] offsets = Offset is { } given ? [given]
            : zone.IsInvalidTime(wall) ? []
            : zone.IsAmbiguousTime(wall) ? zone.GetAmbiguousTimeOffsets(wall)
            : [zone.GetUtcOffset(wall)];
        return [.. offsets.Select(offset => new DateTimeOffset(wall, offset)).Order()];
    }
}
