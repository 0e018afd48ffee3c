using Cronos;

namespace Etcd.Client.Hosting;

/// <summary>The occurrences of a cron expression or an interval, in local time.</summary>
/// <param name="Text">The text that operators see. Two timetables are equal if their texts are.</param>
/// <param name="Zone">The time zone in which jobs see their occurrence.</param>
/// <param name="After">Returns the first occurrence after a time, or the maximum value if there is none.</param>
/// <param name="IsHourly">Whether the occurrences are the same in every hour.</param>
internal sealed record Timetable(string Text, TimeZoneInfo Zone, Func<DateTimeOffset, DateTimeOffset> After, bool IsHourly = true)
{
    public static Timetable OfCron(string cron, TimeZoneInfo zone)
    {
        ArgumentException.ThrowIfNullOrWhiteSpace(cron);
        string[] fields = cron.Split((char[]?)null, StringSplitOptions.RemoveEmptyEntries);
        string text = string.Join(' ', fields);
        CronExpression expression;
        try
        {
            expression = CronExpression.Parse(text, fields.Length == 6 ? CronFormat.IncludeSeconds : CronFormat.Standard);
        }
        catch (Exception e) when (e is FormatException or MissingSeedException)
        {
            throw new ArgumentException($"'{cron}' is not a valid cron expression: {e.Message}", nameof(cron), e);
        }

        if (expression.GetNextOccurrence(DateTime.UnixEpoch) is null)
            throw new ArgumentException($"The cron expression '{cron}' never occurs.", nameof(cron));
        if (QuartzWeekdays.FindMismatch(fields) is { } mismatch)
            throw new ArgumentException(mismatch, nameof(cron));
        if (fields is [_, _, [not ('*' or '?'), ..], _, [not ('*' or '?'), ..]])
        {
            throw new ArgumentException(
                $"'{text}' is ambiguous: Unix cron runs it if the day of month or the weekday matches, and .NET's schedulers if both do. "
                + $"Write '0 {text}' for both, or add a schedule for each.",
                nameof(cron));
        }

        bool isMacro = fields.Length == 1;
        bool isHourly = isMacro ? text.ToUpperInvariant() is "@HOURLY" or "@EVERY_MINUTE" or "@EVERY_SECOND" : fields[^4] is "*" or "?";
        bool isPeriodic = isHourly || (!isMacro && fields[..^3].Any(static field => field.AsSpan().ContainsAny("*?-/")));
        return new($"{text} ({zone.Id})", zone, new ZonedCron(expression, zone, isPeriodic).After, isHourly);
    }

    public static Timetable OfInterval(TimeSpan interval)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(interval, TimeSpan.FromSeconds(1));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(interval, TimeSpan.FromDays(366));
        return new($"every {interval:c}", TimeZoneInfo.Utc, time =>
            DateTimeOffset.UnixEpoch.AddTicks((((time - DateTimeOffset.UnixEpoch).Ticks / interval.Ticks) + 1) * interval.Ticks));
    }

    public DateTimeOffset Local(DateTimeOffset time) => TimeZoneInfo.ConvertTime(time, Zone);

    /// <summary>
    /// Returns the occurrence after one that another instance may have computed. If that instance has other rules for
    /// the time zone, the same local time may still be ahead on this one. It must not count as a second occurrence.
    /// </summary>
    public DateTimeOffset Following(DateTimeOffset occurrence)
    {
        TimeSpan shift = occurrence.Offset - Zone.GetUtcOffset(occurrence);
        return After(IsHourly || shift <= TimeSpan.Zero ? occurrence : occurrence + shift);
    }

    /// <summary>
    /// Returns the latest occurrence up to a time, or <paramref name="first"/> if there is none after it. This is a
    /// binary search, because years of occurrences may have been missed.
    /// </summary>
    public DateTimeOffset Latest(DateTimeOffset first, DateTimeOffset until)
    {
        // Invariant: there is no occurrence after "end" up to "until".
        (DateTimeOffset latest, DateTimeOffset end) = (first, until);
        while (Following(latest) is var next && next <= until)
        {
            DateTimeOffset middle = next + ((end - next) / 2);
            (latest, end) = After(middle) is var later && later <= until ? (later, end) : (next, middle);
        }

        return latest;
    }
}
