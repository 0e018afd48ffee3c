using System.Globalization;
using Microsoft.JSInterop;

namespace Etcd.Browser.Times;

/// <summary>Formats times in the time zone of the visitor's web browser.</summary>
internal sealed class LocalTime(TimeProvider clock)
{
    private TimeSpan _offset;

    /// <summary>Asks the browser for its time zone.</summary>
    public async Task ReadAsync(IJSRuntime scripts, CancellationToken cancellationToken)
    {
        await using IJSObjectReference module = await scripts.InvokeAsync<IJSObjectReference>("import", cancellationToken, "./Layout/MainLayout.razor.js");
        _offset = -TimeSpan.FromMinutes(await module.InvokeAsync<int>("timeZone", cancellationToken));
    }

    public string Show(DateTimeOffset time)
    {
        DateTimeOffset local = time.ToOffset(_offset);
        bool isToday = local.Date == clock.GetUtcNow().ToOffset(_offset).Date;
        return local.ToString(isToday ? "HH:mm:ss" : "yyyy-MM-dd HH:mm:ss", CultureInfo.InvariantCulture);
    }

    /// <summary>How long ago it was, in the largest unit: 3 min ago.</summary>
    public string Ago(DateTimeOffset time) => $"{Span(clock.GetUtcNow() - time)} ago";

    public static string Span(TimeSpan span) => span switch
    {
        { TotalSeconds: < 90 } => Of(span.TotalSeconds, "s"),
        { TotalMinutes: < 90 } => Of(span.TotalMinutes, "min"),
        { TotalHours: < 36 } => Of(span.TotalHours, "h"),
        _ => Of(span.TotalDays, "days"),
    };

    private static string Of(double number, string unit) => string.Create(CultureInfo.InvariantCulture, $"{Math.Max(0, Math.Round(number))} {unit}");
}
