using System.Buffers;
using System.Globalization;
using System.Text;
using Etcd.Server.Primitives;
using Etcd.Server.Quota;

namespace Etcd.CommandLine.Output;

/// <summary>Values as Go prints them.</summary>
public static class GoText
{
    /// <summary>Quotes text as Go's <c>%q</c> does: unprintable characters become escapes.</summary>
    public static string Quote(string text) => Quote(RawText.Encode(text));

    /// <summary>Quotes bytes as Go's <c>%q</c> does: what is not valid UTF-8 becomes <c>\xff</c>.</summary>
    public static string Quote(ReadOnlySpan<byte> bytes)
    {
        StringBuilder text = new StringBuilder(bytes.Length + 2).Append('"');
        while (bytes.Length > 0)
        {
            bool isValid = Rune.DecodeFromUtf8(bytes, out Rune rune, out int length) == OperationStatus.Done;
            if (isValid)
                AppendEscaped(text, rune);
            else
                AppendHex(text, "\\x", bytes[0], 2);

            bytes = bytes[(isValid ? length : 1)..];
        }

        return text.Append('"').ToString();
    }

    /// <summary>Quotes a character as Go's <c>%q</c> does: <c>'x'</c>.</summary>
    public static string QuoteCharacter(char character) =>
        character == '\'' ? @"'\''" : $"'{Quote(character.ToString())[1..^1].Replace("\\\"", "\"", StringComparison.Ordinal)}'";

    /// <summary>An id as etcdctl prints it in text: 16 hexadecimal digits.</summary>
    public static string Hex16(long id) => id.ToString("x16", CultureInfo.InvariantCulture);

    /// <summary>An id in hexadecimal, without leading zeros.</summary>
    public static string Hex(ulong id) => id.ToString("x", CultureInfo.InvariantCulture);

    /// <summary>A number in decimal, whatever the user's language is.</summary>
    public static string Number(long number) => number.ToString(CultureInfo.InvariantCulture);

    /// <summary>A number in decimal, whatever the user's language is.</summary>
    public static string Number(ulong number) => number.ToString(CultureInfo.InvariantCulture);

    /// <summary>A size as dustin/go-humanize writes it: <c>25 kB</c>, <c>1.5 MB</c>.</summary>
    public static string Size(ulong bytes) => HumanBytes.Of((long)bytes);

    /// <summary>A duration: <c>1h2m3.5s</c>, <c>100ms</c>, <c>0s</c>.</summary>
    public static string Duration(TimeSpan duration) => (duration < TimeSpan.Zero ? "-" : "") + GoDuration.ToText(duration.Duration());

    /// <summary>True or false in lower case.</summary>
    public static string Bool(bool value) => value ? "true" : "false";

    private static void AppendEscaped(StringBuilder text, Rune rune)
    {
        string? escape = rune.Value switch
        {
            '"' => "\\\"",
            '\\' => @"\\",
            '\a' => @"\a",
            '\b' => @"\b",
            '\f' => @"\f",
            '\n' => @"\n",
            '\r' => @"\r",
            '\t' => @"\t",
            '\v' => @"\v",
            _ => null,
        };
        if (escape is not null)
            text.Append(escape);
        else if (IsPrintable(rune))
            text.Append(rune);
        else if (rune.Value is < ' ' or 0x7f)
            AppendHex(text, @"\x", rune.Value, 2);
        else if (rune.IsBmp)
            AppendHex(text, @"\u", rune.Value, 4);
        else
            AppendHex(text, @"\U", rune.Value, 8);
    }

    private static void AppendHex(StringBuilder text, string prefix, int value, int digits) =>
        text.Append(prefix).Append(value.ToString("x" + digits, CultureInfo.InvariantCulture));

    // Letters, marks, numbers, punctuation, symbols and the ASCII space, as Go defines it.
    private static bool IsPrintable(Rune rune) => rune.Value == ' ' || Rune.GetUnicodeCategory(rune) is not (
        UnicodeCategory.SpaceSeparator or UnicodeCategory.LineSeparator or UnicodeCategory.ParagraphSeparator or UnicodeCategory.Control
        or UnicodeCategory.Format or UnicodeCategory.Surrogate or UnicodeCategory.PrivateUse or UnicodeCategory.OtherNotAssigned);
}
