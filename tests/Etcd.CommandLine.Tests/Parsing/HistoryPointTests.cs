using System.Globalization;
using Etcd.CommandLine.Parsing;

namespace Etcd.CommandLine.Tests.Parsing;

/// <summary>Goal: <c>--to</c> accepts what people type, and never guesses. The clock shows 05:00 on 1 December 2026, at UTC+1 with European DST.</summary>
public sealed class HistoryPointTests
{
    private readonly FakeTimeProvider _clock = new(new DateTimeOffset(2026, 12, 1, 4, 0, 0, TimeSpan.Zero));

    public HistoryPointTests()
    {
        var hour = TimeSpan.FromHours(1);
        var summer = TimeZoneInfo.AdjustmentRule.CreateAdjustmentRule(default, DateTime.MaxValue.Date, hour, LastSunday(3, 2), LastSunday(10, 3));
        _clock.SetLocalTimeZone(TimeZoneInfo.CreateCustomTimeZone("CET", hour, "CET", "CET", "CEST", [summer]));

        static TimeZoneInfo.TransitionTime LastSunday(int month, int hour) =>
            TimeZoneInfo.TransitionTime.CreateFloatingDateRule(DateTime.MinValue.AddHours(hour), month, 5, DayOfWeek.Sunday);
    }

    [Theory]
    [InlineData("4:16:28", "2026-12-01T03:16:28Z")]
    [InlineData("03:16:28Z", "2026-12-01T03:16:28Z")]
    [InlineData("4:16:28.25", "2026-12-01T03:16:28.25Z")]
    [InlineData("3:16 utc", "2026-12-01T03:16:00Z")]
    [InlineData("12:30 am", "2026-11-30T23:30:00Z")]
    [InlineData("19:00-08", "2026-12-01T03:00:00Z")]
    [InlineData("2026-07-01", "2026-06-30T22:00:00Z")]
    [InlineData("2026-07-01Z", "2026-07-01T00:00:00Z")]
    [InlineData("2026-7-1 4:16pm", "2026-07-01T14:16:00Z")]
    [InlineData("2026-07-01T04:16:28.123456789Z", "2026-07-01T04:16:28.1234567Z")]
    [InlineData("2026-07-01 04:16:28,5 +0530", "2026-06-30T22:46:28.5Z")]
    [InlineData("2026-10-25T02:30:00+02:00", "2026-10-25T00:30:00Z")]
    public void Times_are_read(string text, string expected) =>
        Assert.Equal(DateTimeOffset.Parse(expected, CultureInfo.InvariantCulture), Parse(text).Time);

    [Theory]
    [InlineData("1d", 86_400)]
    [InlineData("1.5d", 129_600)]
    [InlineData("1w1d1s", 691_201)]
    [InlineData("1h 30m ago", 5400)]
    [InlineData("0.5s", 0.5)]
    public void Durations_are_read(string text, double seconds) => Assert.Equal(TimeSpan.FromSeconds(seconds), Parse(text).Ago);

    [Theory]
    [InlineData("23:50", "is in the future: this machine's clock shows 2026-12-01T05:00:00+01:00. For yesterday, use 2026-11-30T23:50:00+01:00")]
    [InlineData("04:00:01Z", "For yesterday, use 2026-11-30T04:00:01+00:00")]
    [InlineData("2026-12-02", "Use an earlier time")]
    [InlineData("2026-10-25 2:30", "is ambiguous: the clocks were set back then. Use 2026-10-25T02:30:00+02:00 or 2026-10-25T02:30:00+01:00")]
    [InlineData("2026-03-29 2:30", "does not exist in the local time zone")]
    [InlineData("2026-07-01-14:00", "is not a revision")]
    [InlineData("2026-02-30", "is not a revision")]
    [InlineData("0001-01-01", "is not a revision")]
    [InlineData("4:16.5", "is not a revision")]
    [InlineData("4:16+23:00", "is not a revision")]
    [InlineData("1 2h", "is not a revision")]
    [InlineData("-1d", "is not a revision")]
    [InlineData("999999999w", "is not a revision")]
    [InlineData("", "is not a revision")]
    public void Anything_but_one_instant_in_the_past_is_refused(string text, string cause) =>
        Assert.Contains(cause, Assert.Throws<CommandFailedException>(() => Parse(text)).Message, StringComparison.Ordinal);

    private HistoryPoint Parse(string text) => HistoryPoint.Parse("--to", text, _clock);
}
