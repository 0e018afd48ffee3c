using Etcd.Client.Hosting;
using Etcd.Client.Tests.Suites;
using Microsoft.Extensions.DependencyInjection;

namespace Etcd.Client.Tests.Work;

/// <summary>Goal: days are those of Unix cron, and an expression that means other days in Quartz is refused.</summary>
public sealed class CronDialectTests
{
    [Theory]
    [InlineData("0 0 12 ? * 2", "Tuesday", "MON")]
    [InlineData("0 0 12 ? * 2-6", "Tuesday, Wednesday, Thursday, Friday, Saturday", "MON-FRI")]
    [InlineData("0 0 12 ? * 1,7", "Sunday, Monday", "SUN,SAT")]
    [InlineData("0 0 12 ? * 6#3", "Saturday", "FRI#3")]
    [InlineData("0 0 12 ? * 6L", "Saturday", "FRIL")]
    [InlineData("0 0 12 ? * 2/3", "Tuesday, Friday", "MON-SAT/3")]
    [InlineData("0 0 12 ? * 2/2", "Tuesday, Thursday, Saturday", "MON-SAT/2")]
    [InlineData("0 0 12 ? * mon,4", "Monday, Thursday", "mon,WED")]
    public void A_Quartz_weekday_number_is_refused_with_a_spelling_for_each_meaning(string cron, string days, string names)
    {
        (string quartz, string unix) = ($"0 0 12 ? * {names}", cron.Replace('?', '*'));

        string refusal = Assert.Throws<ArgumentException>(nameof(cron), () => Add(cron)).Message;

        Assert.Contains($"Write '{quartz}' for Quartz's days, or '{unix}' for {days}.", refusal, StringComparison.Ordinal);
        Add(quartz);
        Add(unix);
    }

    [Fact]
    public void A_step_that_counts_weeks_in_Quartz_is_refused()
    {
        string refusal = Assert.Throws<ArgumentException>("cron", static () => Add("0 0 12 ? * MON/2")).Message;

        Assert.Contains("Write '0 0 12 * * MON/2' for Sunday, Monday, Wednesday, Friday.", refusal, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("0 12 13 * FRI")]
    [InlineData("30 4 1,15 * 5")]
    public void Days_that_Unix_cron_would_add_up_are_refused(string cron)
    {
        string refusal = Assert.Throws<ArgumentException>(nameof(cron), () => Add(cron)).Message;

        Assert.Contains($"Write '0 {cron}' for both", refusal, StringComparison.Ordinal);
        Add($"0 {cron}");
    }

    [Theory]
    [InlineData("0 12 */2 * FRI")] // With a leading star, Unix cron requires both too.
    [InlineData("0 12 13 * ?")]
    [InlineData("0 12 * * 2")]
    [InlineData("0 12 ? * 2")]
    [InlineData("0 0 12 * * 2")]
    [InlineData("0 0 12 2 * ?")]
    [InlineData("0 0 12 ? * *")]
    [InlineData("0 0 12 ? * */2")]
    [InlineData("0 0 12 ? * 1-7")]
    [InlineData("0 0 12 ? * 0-4")]
    [InlineData("@weekly")]
    public void Other_expressions_are_accepted(string cron) => Add(cron);

    [Theory]
    [InlineData("0 0 12 * * 2", "2027-01-05")] // A Tuesday.
    [InlineData("0 12 * * 0", "2027-01-03")]
    [InlineData("0 12 * * 7", "2027-01-03")]
    [InlineData("0 0 12 13 * FRI", "2027-08-13")]
    public void Weekdays_count_from_zero_and_must_match_together_with_the_day_of_month(string cron, string first) =>
        Assert.Equal(first, $"{Timetable.OfCron(cron, TimeZoneInfo.Utc).After(new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero)):yyyy-MM-dd}");

    private static void Add(string cron) => new ServiceCollection().AddEtcdSchedule<WorkInstance.Job>("a", cron);
}
