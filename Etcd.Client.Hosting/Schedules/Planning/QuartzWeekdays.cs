using System.Text.RegularExpressions;
using Cronos;

namespace Etcd.Client.Hosting;

/// <summary>
/// Detects expressions written for Quartz, where Sunday is 1. In Cronos, as in Unix cron, Sunday is 0 or 7.
/// </summary>
internal static partial class QuartzWeekdays
{
    private static readonly string[] Names = ["SUN", "MON", "TUE", "WED", "THU", "FRI", "SAT"];

    // A number after '#' or '/' is an ordinal or a step.
    [GeneratedRegex("(?<![#/0-9])0*([0-7])")]
    private static partial Regex DayNumber { get; }

    // Such a step ends on Saturday in Quartz, but goes on to Sunday in Cronos.
    [GeneratedRegex("(?<=^|,)([0-9]+)/")]
    private static partial Regex OpenStep { get; }

    // Quartz reads such a step as every nth week.
    [GeneratedRegex("(?<=^|,)[A-Za-z]+/")]
    private static partial Regex NamedStep { get; }

    /// <summary>
    /// If a valid expression looks like Quartz syntax and means other weekdays there, returns how to write each meaning. Otherwise null.
    /// </summary>
    public static string? FindMismatch(string[] fields)
    {
        // Quartz requires a seconds field, and '?' as the day of month if a weekday is given. It has no weekday 0.
        if (fields is not [_, _, _, "?", _, var weekdays] || DayNumber.Matches(weekdays).Any(static day => day.Groups[1].Value == "0"))
            return null;
        string named = DayNumber.Replace(OpenStep.Replace(weekdays, "$1-7/"), static day => Names[day.Groups[1].Value[0] - '1']);
        DayOfWeek[] days = DaysOf(weekdays);
        string unix = $"'{string.Join(' ', fields[..3])} * {string.Join(' ', fields[4..])}' for {string.Join(", ", days)}";
        if (NamedStep.IsMatch(weekdays))
            return $"'{string.Join(' ', fields)}' is ambiguous: a step after a weekday's name counts weeks in Quartz, but days here. Write {unix}.";
        return days.SequenceEqual(DaysOf(named)) ? null
            : $"'{string.Join(' ', fields)}' is ambiguous: weekday 1 is Sunday in Quartz, but Monday in Unix cron. "
                + $"Write '{string.Join(' ', fields[..^1])} {named}' for Quartz's days, or {unix}.";
    }

    private static DayOfWeek[] DaysOf(string weekdays) =>
    [
        .. CronExpression.Parse($"0 0 * * {weekdays}").GetOccurrences(DateTime.UnixEpoch, DateTime.UnixEpoch.AddYears(1))
            .Select(static day => day.DayOfWeek).Distinct().Order(),
    ];
}
