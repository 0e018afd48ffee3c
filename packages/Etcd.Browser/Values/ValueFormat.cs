using System.Buffers;
using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Etcd.Client;

namespace Etcd.Browser.Values;

/// <summary>How a value is shown and edited.</summary>
public enum ValueFormat
{
    Text,
    Json,
    Bytes,
}

/// <summary>Converts values to editor text and back. Unedited content round-trips byte for byte.</summary>
internal static class ValueText
{
    private const int BytesPerLine = 16;

    // Blazor drops it from the start of any string that it sends to the browser, so it is kept out of the editor and added back on saving.
    private const char ByteOrderMark = '\ufeff';

    // All but tab and line ends.
    private static readonly SearchValues<byte> Controls =
        SearchValues.Create([.. Enumerable.Range(0, 32).Except(['\t', '\r', '\n']).Append(127).Select(static c => (byte)c)]);

    private static readonly SearchValues<char> HexDigits = SearchValues.Create("0123456789abcdefABCDEF");

    /// <summary>The format that suits a value best.</summary>
    public static ValueFormat Guess(EtcdValue value) =>
        !IsText(value) ? ValueFormat.Bytes
        : TextOf(value).AsSpan().TrimStart() is ['{' or '[', ..] && IsJson(value) ? ValueFormat.Json
        : ValueFormat.Text;

    /// <summary>Whether an editor for text can show a value and give it back unchanged.</summary>
    public static bool IsText(EtcdValue value) =>
        Utf8.IsValid(value.Span) && !value.Span.ContainsAny(Controls) && HasOneKindOfLineEnd(value.Span);

    /// <summary>All formats that can show a value.</summary>
    public static ValueFormat[] FormatsOf(EtcdValue value) =>
        !IsText(value) ? [ValueFormat.Bytes]
        : IsJson(value) ? [ValueFormat.Text, ValueFormat.Json, ValueFormat.Bytes]
        : [ValueFormat.Text, ValueFormat.Bytes];

    /// <summary>The value as the editor shows it.</summary>
    public static string Show(EtcdValue value, ValueFormat format) => format switch
    {
        ValueFormat.Bytes => ToHex(value.Span),
        ValueFormat.Json when IsOneLine(value) && IsJson(value) => JsonLayout.Indent(TextOf(value)),
        _ => TextOf(value),
    };

    /// <summary>The beginning of a long value. A character that would be split is left out.</summary>
    public static string ShowStart(EtcdValue value, ValueFormat format, int bytes)
    {
        ReadOnlyMemory<byte> start = value.Memory[..bytes];
        while (format != ValueFormat.Bytes && !Utf8.IsValid(start.Span))
            start = start[..^1];

        return format == ValueFormat.Bytes ? ToHex(start.Span) : Show(start, ValueFormat.Text);
    }

    /// <summary>Parses the editor's text into a value.</summary>
    /// <param name="text">The text. Browsers end lines with a line feed.</param>
    /// <param name="format">How the value was shown.</param>
    /// <param name="before">The value that was shown.</param>
    /// <param name="value">The new value.</param>
    /// <param name="problem">Why the text is invalid.</param>
    public static bool TryRead(string text, ValueFormat format, EtcdValue before, out EtcdValue value, [NotNullWhen(false)] out string? problem)
    {
        problem = null;
        value = default;
        if (text == Show(before, format))
        {
            value = before;
            return true;
        }

        switch (format)
        {
            case ValueFormat.Bytes:
                string digits = string.Concat(text.Where(static c => !char.IsWhiteSpace(c)));
                int wrong = digits.AsSpan().IndexOfAnyExcept(HexDigits);
                if (wrong >= 0 || digits.Length % 2 != 0)
                {
                    problem = wrong >= 0 ? $"'{digits[wrong]}' is not a hexadecimal digit." : "The last byte is missing a digit.";
                    return false;
                }

                value = Convert.FromHexString(digits);
                return true;

            case ValueFormat.Json:
                problem = FindJsonError(text);
                if (problem is not null)
                    return false;

                // One line stays one line, with its line end if it had one.
                value = EncodeLike(before, IsOneLine(before) ? JsonLayout.Compact(text) + (before.Span.EndsWith("\n"u8) ? "\n" : "") : text);
                return true;

            default:
                value = EncodeLike(before, text);
                return true;
        }
    }

    private static string TextOf(EtcdValue value) => value.ToString().TrimStart(ByteOrderMark).Replace("\r\n", "\n", StringComparison.Ordinal);

    /// <summary>The inverse of <see cref="TextOf"/>: gives a text the byte order mark and the line ends of an earlier value.</summary>
    private static EtcdValue EncodeLike(EtcdValue before, string text) =>
        string.Concat(before.ToString().TakeWhile(static c => c == ByteOrderMark))
        + (before.Span.Contains((byte)'\r') ? text.Replace("\n", "\r\n", StringComparison.Ordinal) : text);

    private static bool IsOneLine(EtcdValue value) => !value.IsEmpty && !value.Span[..^1].Contains((byte)'\n');

    private static bool HasOneKindOfLineEnd(ReadOnlySpan<byte> value)
    {
        int returns = value.Count((byte)'\r');
        return returns == 0 || (returns == value.Count("\r\n"u8) && returns == value.Count((byte)'\n'));
    }

    private static bool IsJson(EtcdValue value) => FindJsonError(TextOf(value)) is null;

    private static string? FindJsonError(string text)
    {
        try
        {
            JsonDocument.Parse(Encoding.UTF8.GetBytes(text)).Dispose();
            return null;
        }
        catch (JsonException e)
        {
            return string.Create(CultureInfo.InvariantCulture, $"Invalid JSON: line {e.LineNumber + 1}, column {e.BytePositionInLine + 1}.");
        }
    }

    private static string ToHex(ReadOnlySpan<byte> value)
    {
        var text = new StringBuilder(value.Length * 3);
        for (int i = 0; i < value.Length; i++)
        {
            text.Append(i == 0 ? "" : i % BytesPerLine == 0 ? "\n" : " ");
            text.Append(value[i].ToString("x2", CultureInfo.InvariantCulture));
        }

        return text.ToString();
    }
}
