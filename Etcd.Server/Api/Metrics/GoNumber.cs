using System.Globalization;

namespace Etcd.Server.Api.Metrics;

/// <summary>
/// Formats numbers like etcd's exporter (Go's shortest form): <c>0.001</c>, <c>1e-05</c>, <c>8.388608e+06</c>. Prometheus compares values of
/// the label <c>le</c> as strings, so queries over members of both kinds need the same format.
/// </summary>
internal static class GoNumber
{
    // Go's %g without a precision uses an exponent from 1e6 on, and below 1e-4.
    private const int ExponentFrom = 6;
    private const int ExponentBelow = -4;

    public static string Format(double value)
    {
        if (double.IsInfinity(value) || double.IsNaN(value))
            return double.IsNaN(value) ? "NaN" : value > 0 ? "+Inf" : "-Inf";

        if (value == Math.Truncate(value) && Math.Abs(value) < 1e6)
            return ((long)value).ToString(CultureInfo.InvariantCulture);

        // The form d.ddde+dd with as few digits as identify this number.
        string shortest = value.ToString("E16", CultureInfo.InvariantCulture);
        string roundTrip = value.ToString("R", CultureInfo.InvariantCulture);
        ReadOnlySpan<char> exponentText = shortest.AsSpan(shortest.IndexOf('E', StringComparison.Ordinal) + 1);
        int exponent = int.Parse(exponentText, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture);
        if (exponent is >= ExponentBelow and < ExponentFrom)
            return roundTrip;

        string sign = value < 0 ? "-" : "";
        return sign + Scientific(Digits(roundTrip), exponent);
    }

    private static string Digits(string number)
    {
        int end = number.IndexOf('E', StringComparison.Ordinal);
        string digits = (end < 0 ? number : number[..end]).Replace(".", "", StringComparison.Ordinal).Replace("-", "", StringComparison.Ordinal);
        digits = digits.TrimStart('0').TrimEnd('0');
        return digits.Length == 0 ? "0" : digits;
    }

    private static string Scientific(string digits, int exponent)
    {
        string mantissa = digits.Length == 1 ? digits : digits[..1] + "." + digits[1..];
        string sign = exponent < 0 ? "-" : "+";
        return mantissa + "e" + sign + Math.Abs(exponent).ToString("00", CultureInfo.InvariantCulture);
    }
}
