using System.Globalization;

namespace Etcd.Ctl;

/// <summary>Times as all commands show them: in UTC, to the second.</summary>
internal static class TimeText
{
    public const string Format = "yyyy-MM-dd'T'HH:mm:ss'Z'";

    public static string Of(DateTimeOffset? time) => time?.UtcDateTime.ToString(Format, CultureInfo.InvariantCulture) ?? "";
}
