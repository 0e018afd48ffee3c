using System.Globalization;

namespace Etcd.Server.Primitives;

/// <summary>Durations in Go's notation, as in etcd's flags: <c>300ms</c>, <c>1h30m</c>, <c>1.5s</c>, <c>0</c>.</summary>
internal static class GoDuration
{
    private static readonly (string Unit, double Ticks)[] Units =
    [
        ("ns", 0.01), ("us", 10), ("µs", 10), ("μs", 10), ("ms", TimeSpan.TicksPerMillisecond),
        ("s", TimeSpan.TicksPerSecond), ("m", TimeSpan.TicksPerMinute), ("h", TimeSpan.TicksPerHour),
    ];

    /// <summary>Parses a duration, which must not be negative.</summary>
    /// <param name="text">The text.</param>
    /// <exception cref="FormatException">It is not a duration.</exception>
    public static TimeSpan Parse(string text)
    {
        if (text == "0")
            return TimeSpan.Zero;

        double ticks = 0;
        int at = 0;
        while (at < text.Length)
            ticks += ParsePart(text, ref at);

        return text.Length > 0 && ticks < TimeSpan.MaxValue.Ticks
            ? TimeSpan.FromTicks((long)ticks)
            : throw new FormatException($"invalid duration \"{text}\"");
    }

    /// <summary>Parses a duration that may have a sign.</summary>
    /// <param name="text">The text.</param>
    /// <exception cref="FormatException">It is not a duration.</exception>
    public static TimeSpan ParseSigned(string text)
    {
        string unsigned = text.StartsWith('-') || text.StartsWith('+') ? text[1..] : text;
        try
        {
            TimeSpan duration = Parse(unsigned);
            return text.StartsWith('-') ? -duration : duration;
        }
        catch (FormatException e)
        {
            throw new FormatException(e.Message.Replace($"\"{unsigned}\"", $"\"{text}\"", StringComparison.Ordinal), e);
        }
    }

    /// <summary>Formats a duration, which must not be negative, to a tenth of a microsecond: <c>1h2m3.5s</c>, <c>100ms</c>, <c>0s</c>.</summary>
    /// <param name="duration">The duration.</param>
    public static string ToText(TimeSpan duration)
    {
        if (duration < TimeSpan.FromSeconds(1))
        {
            return duration == TimeSpan.Zero ? "0s"
                : duration < TimeSpan.FromMicroseconds(1) ? string.Create(CultureInfo.InvariantCulture, $"{duration.TotalNanoseconds}ns")
                : duration < TimeSpan.FromMilliseconds(1) ? string.Create(CultureInfo.InvariantCulture, $"{duration.Ticks / 10m}µs")
                : string.Create(CultureInfo.InvariantCulture, $"{(decimal)duration.Ticks / TimeSpan.TicksPerMillisecond}ms");
        }

        decimal seconds = duration.Ticks % TimeSpan.TicksPerMinute / (decimal)TimeSpan.TicksPerSecond;
        string hours = duration.TotalHours >= 1 ? string.Create(CultureInfo.InvariantCulture, $"{(long)duration.TotalHours}h") : "";
        string minutes = duration.TotalMinutes >= 1 ? string.Create(CultureInfo.InvariantCulture, $"{duration.Minutes}m") : "";
        return string.Create(CultureInfo.InvariantCulture, $"{hours}{minutes}{seconds}s");
    }

    private static double ParsePart(string text, ref int at)
    {
        int start = at;
        while (at < text.Length && (char.IsAsciiDigit(text[at]) || text[at] == '.'))
            at++;

        string number = text[start..at];
        int unitStart = at;
        while (at < text.Length && !char.IsAsciiDigit(text[at]) && text[at] != '.')
            at++;

        string unit = text[unitStart..at];
        if (!double.TryParse(number, NumberStyles.AllowDecimalPoint, CultureInfo.InvariantCulture, out double value))
            throw new FormatException($"invalid duration \"{text}\"");

        if (unit.Length == 0)
            throw new FormatException($"missing unit in duration \"{text}\"");

        foreach ((string name, double unitTicks) in Units)
        {
            if (name == unit)
                return value * unitTicks;
        }

        throw new FormatException($"unknown unit \"{unit}\" in duration \"{text}\"");
    }
}
