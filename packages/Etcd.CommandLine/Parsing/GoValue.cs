using System.Globalization;
using System.Numerics;
using Etcd.CommandLine.Output;
using Etcd.Server.Primitives;

namespace Etcd.CommandLine.Parsing;

/// <summary>Parses numbers, Booleans and durations as Go's strconv and time packages do, with their error texts.</summary>
public static class GoValue
{
    /// <summary>Reads a signed number in decimal.</summary>
    /// <exception cref="FormatException">The text is malformed, or the value is out of range.</exception>
    public static long ParseInt64(string text)
    {
        string digits = text.StartsWith('-') || text.StartsWith('+') ? text[1..] : text;
        if (digits.Length == 0 || !digits.All(char.IsAsciiDigit))
            throw Refuse("ParseInt", text, "invalid syntax");

        return long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out long value)
            ? value
            : throw Refuse("ParseInt", text, "value out of range");
    }

    /// <summary>Reads an id in hexadecimal.</summary>
    /// <exception cref="FormatException">The text is malformed, or the value is out of range.</exception>
    public static long ParseHex(string text)
    {
        // A sign comes before the digits, which .NET does not read in hexadecimal.
        bool isNegative = text.StartsWith('-');
        string digits = isNegative || text.StartsWith('+') ? text[1..] : text;
        if (digits.Length == 0 || !digits.All(char.IsAsciiHexDigit))
            throw Refuse("ParseInt", text, "invalid syntax");

        var value = BigInteger.Parse("0" + digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture);
        value = isNegative ? -value : value;
        return value >= long.MinValue && value <= long.MaxValue ? (long)value : throw Refuse("ParseInt", text, "value out of range");
    }

    /// <summary>Reads an unsigned number in hexadecimal, such as the id of a member.</summary>
    /// <exception cref="FormatException">The text is malformed, or the value is out of range.</exception>
    public static ulong ParseUnsignedHex(string text)
    {
        if (text.Length == 0 || !text.All(char.IsAsciiHexDigit))
            throw Refuse("ParseUint", text, "invalid syntax");

        return ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong value)
            ? value
            : throw Refuse("ParseUint", text, "value out of range");
    }

    /// <summary>Reads an unsigned number in decimal.</summary>
    /// <exception cref="FormatException">The text is malformed, or the value is out of range.</exception>
    public static ulong ParseUnsigned(string text)
    {
        if (text.Length == 0 || !text.All(char.IsAsciiDigit))
            throw Refuse("ParseUint", text, "invalid syntax");

        return ulong.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out ulong value)
            ? value
            : throw Refuse("ParseUint", text, "value out of range");
    }

    /// <summary>Parses a Boolean: 1, t, T, TRUE, true, True, and the same for false.</summary>
    /// <exception cref="FormatException">The text is not one of these.</exception>
    public static bool ParseBool(string text) => text switch
    {
        "1" or "t" or "T" or "TRUE" or "true" or "True" => true,
        "0" or "f" or "F" or "FALSE" or "false" or "False" => false,
        _ => throw Refuse("ParseBool", text, "invalid syntax"),
    };

    /// <summary>Reads a duration: <c>300ms</c>, <c>1h30m</c>, <c>-1.5s</c>, <c>0</c>.</summary>
    /// <exception cref="FormatException">The text is malformed, or the value is out of range.</exception>
    public static TimeSpan ParseDuration(string text)
    {
        try
        {
            // Go counts nanoseconds in 64 bits.
            TimeSpan duration = GoDuration.ParseSigned(text);
            return duration.Duration().Ticks <= long.MaxValue / 100 ? duration : throw new FormatException($"invalid duration {GoText.Quote(text)}");
        }
        catch (FormatException e)
        {
            throw new FormatException("time: " + e.Message, e);
        }
    }

    private static FormatException Refuse(string function, string text, string cause) =>
        new($"strconv.{function}: parsing {GoText.Quote(text)}: {cause}");
}
