using Etcd.Client.Hosting;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Client.Tests.Work;

/// <summary>Goal: days are those of Unix cron, and an expression that means other days in Quartz is warned of.</summary>
public sealed class CronDialectTests(ClientServerFixture member) : IClassFixture<ClientServerFixture>
{
    [Theory]
    [InlineData("0 0 12 ? * 2", "Tuesday", "MON")]
    [InlineData("0 0 12 ? * 2-6", "Tuesday, Wednesday, Thursday, Friday, Saturday", "MON-FRI")]
    [InlineData("0 0 12 ? * 1,7", "Sunday, Monday", "SUN,SAT")]
    [InlineData("0 0 12 ? * 6#3", "Saturday", "FRI#3")]
    [InlineData("0 0 12 ? * 6L", "Saturday", "FRIL")]
    [InlineData("0 0 12 ? * 2/3", "Tuesday, Friday", "MON/3")]
    [InlineData("0 0 12 ? * mon,4", "Monday, Thursday", "mon,WED")]
    public async Task A_Quartz_weekday_number_is_warned_of_with_its_days_and_the_names_to_write(string cron, string days, string names)
    {
        string warning = Assert.Single(await WarningsOfAsync(cron));

        Assert.Contains("Quartz", warning, StringComparison.Ordinal);
        Assert.Contains($"runs on {days}.", warning, StringComparison.Ordinal);
        Assert.Contains($"'0 0 12 ? * {names}'", warning, StringComparison.Ordinal);
        Assert.Empty(await WarningsOfAsync($"0 0 12 ? * {names}"));
    }

    [Theory]
    [InlineData("0 12 * * 2")]
    [InlineData("0 12 ? * 2")]
    [InlineData("0 0 12 * * 2")]
    [InlineData("0 0 12 2 * ?")]
    [InlineData("0 0 12 ? * *")]
    [InlineData("0 0 12 ? * */2")]
    [InlineData("0 0 12 ? * 1-7")]
    [InlineData("0 0 12 ? * 0-4")]
    [InlineData("@weekly")]
    public async Task Other_expressions_are_not_warned_of(string cron) => Assert.Empty(await WarningsOfAsync(cron));

    [Theory]
    [InlineData("0 0 12 ? * 2", "2027-01-05")] // A Tuesday.
    [InlineData("0 12 * * 0", "2027-01-03")]
    [InlineData("0 12 * * 7", "2027-01-03")]
    [InlineData("0 12 13 * FRI", "2027-08-13")]
    public void Weekdays_count_from_zero_and_must_match_together_with_the_day_of_month(string cron, string first) =>
        Assert.Equal(first, $"{Timetable.OfCron(cron, TimeZoneInfo.Utc).After(new(2027, 1, 1, 0, 0, 0, TimeSpan.Zero)):yyyy-MM-dd}");

    private async Task<string[]> WarningsOfAsync(string cron)
    {
        var log = new FakeLogCollector();
        var services = new ServiceCollection();
        services.AddSingleton(log.Factory).AddLogging().AddEtcdClient(member.Url);
        await using ServiceProvider provider = services.AddEtcdSchedule<WorkInstance.Job>("a", cron).BuildServiceProvider();
        provider.GetRequiredService<IEtcdSchedule>();
        return [.. log.GetSnapshot().Where(static record => record.Level == LogLevel.Warning).Select(static record => record.Message)];
    }
}
