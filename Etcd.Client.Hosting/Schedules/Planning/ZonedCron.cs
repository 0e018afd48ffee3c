using Cronos;

namespace Etcd.Client.Hosting;

/// <summary>
/// Evaluates a cron expression in a time zone, with the rules of Cronos: a local time that daylight saving skips occurs
/// at the transition, and a repeated one occurs once unless the expression is periodic.
/// Unlike Cronos, it asks the zone only for the UTC offsets of instants. Cronos asks which local times are invalid
/// or ambiguous, and .NET gets that wrong for negative daylight saving, as in Europe/Dublin.
/// </summary>
/// <param name="expression">The expression. It is evaluated on local times as if they were UTC.</param>
/// <param name="zone">The zone. Its offset is assumed to change at most once a day, by at most a day.</param>
/// <param name="isPeriodic">Whether the seconds, minutes or hours have a wildcard, range or step.</param>
internal sealed class ZonedCron(CronExpression expression, TimeZoneInfo zone, bool isPeriodic)
{
    /// <summary>Returns the first occurrence after a time, or the maximum value if there is none.</summary>
    public DateTimeOffset After(DateTimeOffset time)
    {
        // Invariant: nothing occurs after "time" and before "from", which only grows.
        DateTime from = DateTime.UnixEpoch.AddSeconds(time.ToUnixTimeSeconds() + 1);
        while (true)
        {
            (TimeSpan before, TimeSpan offset) = (zone.GetUtcOffset(from.AddSeconds(-1)), zone.GetUtcOffset(from));
            if (expression.GetNextOccurrence(from + (before < offset ? before : offset), inclusive: true) is not { } local)
                return DateTimeOffset.MaxValue;
            DateTime found = local - offset < from ? from : local - offset;
            DateTime tomorrow = from.AddDays(1);
            if (FindChange(from, found < tomorrow ? found : tomorrow) is { } change)
                from = change;
            else if (found > tomorrow)
                from = found.AddDays(-2) > tomorrow ? found.AddDays(-2) : tomorrow;
            else if (!isPeriodic && zone.GetUtcOffset(found.AddDays(-1)) is var earlier && earlier > offset && zone.GetUtcOffset(local - earlier) == earlier)
                from = found.AddSeconds(1);
            else
                return new DateTimeOffset(found).ToOffset(offset);
        }
    }

    /// <summary>Returns the first second up to <paramref name="until"/> that has a different offset, or null.</summary>
    private DateTime? FindChange(DateTime from, DateTime until)
    {
        TimeSpan offset = zone.GetUtcOffset(from);
        if (zone.GetUtcOffset(until) == offset)
            return null;
        while ((int)(until - from).TotalSeconds / 2 is > 0 and var half)
        {
            DateTime middle = from.AddSeconds(half);
            (from, until) = zone.GetUtcOffset(middle) == offset ? (middle, until) : (from, middle);
        }

        return until;
    }
}
