using Cronos;
using Etcd.Client.Hosting;
using Etcd.Client.Tests.Suites;

namespace Etcd.Client.Tests.Work;

/// <summary>Goal: occurrences only move forward, and none is lost or doubled. Method: two years in every time zone of the system.</summary>
public sealed class TimetableTests
{
    private static readonly DateTimeOffset Start = new(2027, 1, 10, 0, 0, 0, TimeSpan.Zero);

    [Theory]
    [InlineData(0, 0)]
    [InlineData(1, 30)]
    [InlineData(2, 30)]
    [InlineData(23, 30)]
    [Trait("Category", "CI")]
    public void A_daily_job_occurs_once_each_day_in_every_zone(int hour, int minute) => Assert.All(TimeZoneInfo.GetSystemTimeZones(), zone =>
    {
        var timetable = Timetable.OfCron($"{minute} {hour} * * *", zone);
        DateTimeOffset time = timetable.After(Start);
        for (DateTime due = time.Date + new TimeSpan(hour, minute, 0); due < Start.AddYears(2).Date; due = due.AddDays(1))
        {
            // The clock on the wall reaches or jumps over the time at this instant.
            if (timetable.Local(time).DateTime < due || timetable.Local(time.AddSeconds(-1)).DateTime >= due)
                Assert.Fail($"{zone.Id}: {due:s} occurs at {time:O}");
            time = timetable.Following(time);
        }
    });

    [Fact]
    [Trait("Category", "CI")]
    public void Periodic_jobs_move_forward_through_every_change_in_every_zone() => Assert.All(TimeZoneInfo.GetSystemTimeZones(), static zone =>
    {
        (Timetable hourly, Timetable quarterly) = (Timetable.OfCron("0 * * * *", zone), Timetable.OfCron("*/15 * * * *", zone));
        foreach (DateTimeOffset time in AroundChanges(zone))
        {
            Assert.Equal(time.AddMinutes(15), quarterly.After(time));
            // Lord Howe Island shifts by half an hour.
            Assert.InRange((hourly.After(time) - time).TotalMinutes, 15, 90);
        }
    });

    [Theory]
    [InlineData("30 2 * * *")]
    [InlineData("0,30 1,2,3 * * *")]
    [InlineData("30 1-3 * * *")]
    [InlineData("10/20 2 * * *")]
    [InlineData("0 */2 * * *")]
    [InlineData("30 2 * 3,10 0L")]
    [InlineData("@hourly")]
    [InlineData("@yearly")]
    public void Occurrences_are_those_of_Cronos_in_an_ordinary_zone(string cron) => Assert.All(AroundChanges(WorkSuite.Berlin), time =>
        Assert.Equal(CronExpression.Parse(cron).GetNextOccurrence(time, WorkSuite.Berlin), Timetable.OfCron(cron, WorkSuite.Berlin).After(time)));

    private static IEnumerable<DateTimeOffset> AroundChanges(TimeZoneInfo zone) =>
        from day in Enumerable.Range(0, 731).Select(static days => Start.AddDays(days))
        where zone.GetUtcOffset(day) != zone.GetUtcOffset(day.AddDays(1))
        from quarter in Enumerable.Range(-12, 120)
        select day.AddMinutes(15 * quarter);
}
