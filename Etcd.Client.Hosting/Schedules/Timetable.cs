using Cronos;

namespace Etcd.Client.Hosting;

/// <summary>The occurrences of a cron expression or an interval, in UTC.</summary>
/// <param name="Text">Equal for equal timetables, and shown to operators.</param>
/// <param name="Zone">The time zone in which jobs see their occurrence.</param>
/// <param name="After">The first occurrence after a time; the greatest time if there is none.</param>
internal sealed record Timetable(string Text, TimeZoneInfo Zone, Func<DateTimeOffset, DateTimeOffset> After)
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

        if (expression.GetNextOccurrence(DateTimeOffset.UnixEpoch, zone) is null)
            throw new ArgumentException($"The cron expression '{cron}' never occurs.", nameof(cron));
        return new($"{text} ({zone.Id})", zone, time => expression.GetNextOccurrence(time, zone)?.ToUniversalTime() ?? DateTimeOffset.MaxValue);
    }

    public static Timetable OfInterval(TimeSpan interval)
    {
        ArgumentOutOfRangeException.ThrowIfLessThan(interval, TimeSpan.FromSeconds(1));
        ArgumentOutOfRangeException.ThrowIfGreaterThan(interval, TimeSpan.FromDays(366));
        return new($"every {interval:c}", TimeZoneInfo.Utc, time =>
            DateTimeOffset.UnixEpoch.AddTicks((((time - DateTimeOffset.UnixEpoch).Ticks / interval.Ticks) + 1) * interval.Ticks));
    }

    /// <summary>The latest occurrence up to a time, or <paramref name="first"/> if there is none after that. It bisects, as years may be missed.</summary>
    public DateTimeOffset Latest(DateTimeOffset first, DateTimeOffset until)
    {
        // Invariant: there is no occurrence after "end" up to "until".
        (DateTimeOffset latest, DateTimeOffset end) = (first, until);
        while (After(latest) is var next && next <= until)
        {
            DateTimeOffset middle = next + ((end - next) / 2);
            (latest, end) = After(middle) is var later && later <= until ? (later, end) : (next, middle);
        }

        return latest;
    }
}
