using System.Globalization;

namespace Etcd.Server.Quota;

/// <summary>Formats sizes as in etcd's log: powers of 1000, with one decimal below ten. <c>2.1 GB</c>, <c>64 MB</c>, <c>9 B</c>.</summary>
internal static class HumanBytes
{
    private static readonly string[] Units = ["B", "kB", "MB", "GB", "TB", "PB", "EB"];

    public static string Of(long bytes)
    {
        if (bytes < 10)
            return bytes.ToString(CultureInfo.InvariantCulture) + " B";

        int unit = (int)Math.Floor(Math.Log(bytes) / Math.Log(1000));
        double value = Math.Floor((bytes / Math.Pow(1000, unit) * 10) + 0.5) / 10;
        // Go rounds a half to the even number, and .NET's formats up.
        return (value < 10 ? value.ToString("0.0", CultureInfo.InvariantCulture) : Math.Round(value, MidpointRounding.ToEven).ToString(CultureInfo.InvariantCulture)) + " " + Units[unit];
    }
}
