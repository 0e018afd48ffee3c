using System.Globalization;
using System.Text.RegularExpressions;
using Etcd.CommandLine.Output;

namespace Etcd.CommandLine.Parsing;

/// <summary>A point in a cluster's history as users write it: a revision, a time, or a duration ago.</summary>
/// <param name="Revision">The revision; 0 if the point is not a revision.</param>
/// <param name="Time">The time; null if the point is not a time.</param>
/// <param name="Ago">How long ago; zero if the point is not a duration.</param>
public readonly partial record struct HistoryPoint(long Revision, DateTimeOffset? Time, TimeSpan Ago)
{
    [GeneratedRegex(@"(?<![0-9.])([0-9]{1,9}(?:\.[0-9]{1,9})?)([dw])")]
    private static partial Regex DaysOrWeeks { get; }

    [GeneratedRegex("(?<=[a-z]) (ago$)?")]
    private static partial Regex Filler { get; }

    /// <summary>Parses a point. A time without a zone is local, and one without a date is today's.</summary>
    /// <param name="flag">The flag's name, such as --to.</param>
    /// <param name="text">Its value.</param>
    /// <param name="clock">The current time and the local zone; null for the system's.</param>
    /// <exception cref="CommandFailedException">The text is invalid, or is a time that is not exactly one instant in the past.</exception>
    public static HistoryPoint Parse(string flag, string text, TimeProvider? clock = null)
    {
        string given = $"{flag} {GoText.Quote(text)}";
        text = text.Trim();
        if (long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out long revision) && revision > 0)
            return new HistoryPoint(revision, null, default);

        if (TimeArgument.Parse(text) is { } time)
            return new HistoryPoint(0, PastInstant(time, given, clock ?? TimeProvider.System), default);

        return DurationOf(text) is { Ticks: > 0 } ago
            ? new HistoryPoint(0, null, ago)
            : throw Refuse($"{given} is not a revision (1042), duration (10m) or time (2026-05-01T14:00:00Z, 14:00)");
    }

    private static DateTimeOffset PastInstant(TimeArgument time, string given, TimeProvider clock) => time.Instants(clock) switch
    {
        [] => throw Refuse($"{given} does not exist in the local time zone: the clocks were set forward then. Add a UTC offset, or Z for UTC"),
        [var first, ..] when first > clock.GetUtcNow() =>
            throw Refuse($"{given} is in the future: this machine's clock shows {Format(clock.GetLocalNow())}. {RemedyForFuture(time, clock)}"),
        [var only] => only,
        var both => throw Refuse($"{given} is ambiguous: the clocks were set back then. Use {Format(both)}"),
    };

    private static string RemedyForFuture(TimeArgument time, TimeProvider clock) =>
        time.Date is null && (time with { Date = time.Today(clock).AddDays(-1) }).Instants(clock) is [_, ..] yesterday
            ? $"For yesterday, use {Format(yesterday)}"
            : "Use an earlier time, a duration (10m) or a revision";

    /// <summary>A duration of Go, which may also have days (of 24 hours) and weeks: <c>1d12h</c>, <c>1h 30m ago</c>.</summary>
    private static TimeSpan? DurationOf(string text)
    {
        try
        {
            return GoValue.ParseDuration(DaysOrWeeks.Replace(Filler.Replace(text, ""), InHours));
        }
        catch (FormatException)
        {
            return null;
        }
    }

    private static string InHours(Match part)
    {
        decimal days = decimal.Parse(part.Groups[1].Value, CultureInfo.InvariantCulture) * (part.Groups[2].Value == "w" ? 7 : 1);
        return string.Create(CultureInfo.InvariantCulture, $"{days * 24}h");
    }

    private static string Format(params DateTimeOffset[] times) =>
        string.Join(" or ", times.Select(static time => time.ToString("yyyy-MM-dd'T'HH:mm:sszzz", CultureInfo.InvariantCulture)));

    private static CommandFailedException Refuse(string cause) => new(ExitCodes.BadArguments, cause);
}
