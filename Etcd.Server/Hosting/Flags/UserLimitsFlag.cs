using System.Globalization;
using Etcd.Server.Admission;
using Etcd.Server.Primitives;

namespace Etcd.Server.Hosting.Flags;

/// <summary>
/// Parses --user-limits, such as <c>orders:write-bytes=1GiB/1h,orders:requests=500/1s,*:watches=1000,*:mode=report</c>. Names are
/// percent-encoded. A user other than root gets the values of <c>*</c> where it has none.
/// </summary>
internal static class UserLimitsFlag
{
    private static readonly (string Unit, long Bytes)[] Units =
        [("KiB", 1L << 10), ("MiB", 1L << 20), ("GiB", 1L << 30), ("kB", 1000), ("KB", 1000), ("MB", 1_000_000), ("GB", 1_000_000_000), ("B", 1), ("", 1)];

    private static readonly TimeSpan PeriodMax = TimeSpan.FromDays(30);

    /// <summary>Repeated flags add up. If the last one won, as with etcd's flags, limits would be dropped silently.</summary>
    public static ServerOptions Add(ServerOptions options, string text)
    {
        string all = $"{options.UserLimitsText},{text}".Trim(',');
        return options with { UserLimits = Parse(all), UserLimitsText = all };
    }

    /// <exception cref="FormatException">An entry is malformed or repeated.</exception>
    public static IReadOnlyDictionary<string, UserLimits> Parse(string text)
    {
        ILookup<string, (string Limit, string Value)> entries = FlagValues.Words(text).Select(Split).ToLookup(static e => e.User, static e => (e.Limit, e.Value));
        UserLimits everyone = Apply(new UserLimits(), UserLimits.Everyone, entries[UserLimits.Everyone]);
        return entries.ToDictionary(
            static user => user.Key, user => Apply(user.Key == Auth.AuthUser.Root ? new UserLimits() : everyone, user.Key, user), StringComparer.Ordinal);
    }

    private static (string User, string Limit, string Value) Split(string entry) =>
        entry.Split(':') is [{ Length: > 0 } user, var setting] && setting.Split('=') is [var limit, var value]
            ? (Uri.UnescapeDataString(user), limit, value)
            : throw new FormatException($"expected USER:LIMIT=VALUE, but got {entry}");

    private static UserLimits Apply(UserLimits inherited, string user, IEnumerable<(string Limit, string Value)> entries)
    {
        if (entries.CountBy(static entry => entry.Limit).FirstOrDefault(static limit => limit.Value > 1).Key is { } repeated)
            throw new FormatException($"{user}:{repeated} is set twice");

        return entries.Aggregate(inherited, static (limits, entry) => entry switch
        {
            ("write-bytes", var value) => limits with { WriteBytes = RateOf(value, Units, "1GiB/1h") },
            ("requests", var value) => limits with { Requests = RateOf(value, Units[^1..], "500/1s") },
            ("watches", var value) => limits with { Watches = CountOf(value) },
            ("leases", var value) => limits with { Leases = CountOf(value) },
            ("mode", "enforce" or "report") => limits with { ReportsOnly = entry.Value == "report" },
            ("mode", var value) => throw new FormatException($"the mode is enforce or report, but got {value}"),
            _ => throw new FormatException($"the limits are write-bytes, requests, watches, leases and mode, but got {entry.Limit}"),
        });
    }

    private static int CountOf(string text) => int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out int count) && count > 0
        ? count
        : throw new FormatException($"expected a positive number, but got {text}");

    private static Rate RateOf(string text, (string Unit, long Bytes)[] units, string example)
    {
        if (text.Split('/') is [var amount, { Length: > 0 } per]
            && units.First(unit => amount.EndsWith(unit.Unit, StringComparison.Ordinal)) is var (unit, bytes)
            && long.TryParse(amount.AsSpan(..^unit.Length), NumberStyles.None, CultureInfo.InvariantCulture, out long count)
            && count > 0 && count <= long.MaxValue / bytes
            && GoDuration.Parse(char.IsAsciiLetter(per[0]) ? "1" + per : per) is { Ticks: > 0 } period && period <= PeriodMax)
        {
            return new Rate(count * bytes, period);
        }

        throw new FormatException($"expected a positive amount per period of at most 720h, such as {example}, but got {text}");
    }
}
