using System.Buffers;
using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Etcd.Client;

namespace Etcd.Browser.Keys;

/// <summary>
/// Formats keys as text. Non-text bytes are shown as \xNN, and invisible characters as \uNNNN, so that different keys look different.
/// </summary>
internal static class KeyText
{
    private const string HexMark = "hex:";

    public static string Show(EtcdKey key)
    {
        var text = new StringBuilder();
        ReadOnlySpan<byte> bytes = key.Span;
        for (int at = 0, length; at < bytes.Length; at += length)
        {
            if (Rune.DecodeFromUtf8(bytes[at..], out Rune rune, out length) != OperationStatus.Done || Rune.IsControl(rune) || IsAmbiguous(bytes, at))
            {
                text.Append(CultureInfo.InvariantCulture, $"\\x{bytes[at]:x2}");
                length = 1;
            }
            else if (IsInvisible(rune))
            {
                text.Append(rune.IsBmp ? "\\u" : "\\U").Append(rune.Value.ToString(rune.IsBmp ? "x4" : "x8", CultureInfo.InvariantCulture));
            }
            else
            {
                text.Append(rune);
            }
        }

        return text.ToString();
    }

    /// <summary>Encodes a key for the page's URL.</summary>
    public static string ToQuery(EtcdKey key) =>
        Utf8.IsValid(key.Span) && !key.Span.StartsWith("hex:"u8) ? key.ToString() : HexMark + Convert.ToHexStringLower(key.Span);

    public static EtcdKey FromQuery(string query)
    {
        if (!query.StartsWith(HexMark, StringComparison.Ordinal))
            return query;

        try
        {
            return Convert.FromHexString(query.AsSpan(HexMark.Length));
        }
        catch (FormatException)
        {
            return query;
        }
    }

    /// <summary>Whether a person can type the key.</summary>
    public static bool IsText(ReadOnlySpan<byte> key) => Utf8.IsValid(key) && !Encoding.UTF8.GetString(key).Any(char.IsControl);

    // A space shows only between two visible characters of a name. A backslash could start what looks like an escape.
    private static bool IsAmbiguous(ReadOnlySpan<byte> key, int at) => key[at..] switch
    {
        [(byte)' ', ..] => at == 0 || at == key.Length - 1 || " /"u8.Contains(key[at - 1]) || " /"u8.Contains(key[at + 1]),
        [(byte)'\\', (byte)'x' or (byte)'u' or (byte)'U', var first, var second, ..] =>
            char.IsAsciiHexDigit((char)first) && char.IsAsciiHexDigit((char)second),
        _ => false,
    };

    // Format characters and other spaces; combining accents, which look like the composed letter; Unicode's remaining
    // Default_Ignorable_Code_Points; and the blank braille pattern.
    private static bool IsInvisible(Rune rune) => !rune.IsAscii
        && (Rune.IsWhiteSpace(rune) || Rune.GetUnicodeCategory(rune) == UnicodeCategory.Format
            || rune.Value is (>= 0x300 and <= 0x36F) or 0x115F or 0x1160 or 0x17B4 or 0x17B5
                or (>= 0x180B and <= 0x180F) or 0x2065 or 0x3164 or (>= 0xFE00 and <= 0xFE0F)
                or 0xFFA0 or (>= 0xFFF0 and <= 0xFFF8) or (>= 0xE0000 and <= 0xE0FFF) or 0x2800);
}
