using System.Globalization;
using System.Text;

namespace Etcd.CommandLine.Parsing;

/// <summary>Reads text in double quotes as Go has it, with escapes such as <c>\n</c>, <c>\x00</c> and <c>\u00e4</c>.</summary>
public static class GoQuoted
{
    /// <summary>Parses a quoted string at the start of a text.</summary>
    /// <param name="text">Begins with a double quote.</param>
    /// <param name="value">The unquoted value; see <see cref="RawText"/> for bytes that are not valid UTF-8.</param>
    /// <returns>The number of characters consumed; 0 if there is no quoted string, or it has an escape that Go does not know.</returns>
    public static int Take(string text, out string value)
    {
        value = "";
        if (text.Length == 0 || text[0] != '"')
            return 0;

        var bytes = new List<byte>();
        int at = 1;
        while (at < text.Length && text[at] != '"')
        {
            if (text[at] != '\\')
            {
                int next = text.AsSpan(at).IndexOfAny('\\', '"');
                next = next < 0 ? text.Length : at + next;
                bytes.AddRange(RawText.Encode(text[at..next]));
                at = next;
            }
            else if (!TakeEscape(text, ref at, bytes))
            {
                return 0;
            }
        }

        value = RawText.Decode([.. bytes]);
        return at < text.Length ? at + 1 : 0;
    }

    private static bool TakeEscape(string text, ref int at, List<byte> bytes)
    {
        char kind = at + 1 < text.Length ? text[at + 1] : '\0';
        int simple = @"abfnrtv\""".IndexOf(kind, StringComparison.Ordinal);
        if (kind != '\0' && simple >= 0)
        {
            bytes.Add("\a\b\f\n\r\t\v\\\""u8[simple]);
            at += 2;
            return true;
        }

        (int start, int digits, int radix) = kind switch
        {
            'x' => (2, 2, 16),
            'u' => (2, 4, 16),
            'U' => (2, 8, 16),
            >= '0' and <= '7' => (1, 3, 8),
            _ => (0, 0, 0),
        };
        if (digits == 0 || at + start + digits > text.Length || NumberOf(text.AsSpan(at + start, digits), radix) is not { } number)
            return false;

        at += start + digits;
        if (kind is 'u' or 'U')
        {
            if (!Rune.IsValid((int)number))
                return false;

            bytes.AddRange(Encoding.UTF8.GetBytes(new Rune((int)number).ToString()));
            return true;
        }

        bytes.Add((byte)number);
        return number <= byte.MaxValue;
    }

    private static uint? NumberOf(ReadOnlySpan<char> digits, int radix)
    {
        if (radix == 16)
            return uint.TryParse(digits, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out uint hex) ? hex : null;

        uint octal = 0;
        foreach (char digit in digits)
        {
            if (digit is < '0' or > '7')
                return null;

            octal = (octal * 8) + digit - '0';
        }

        return octal;
    }
}
