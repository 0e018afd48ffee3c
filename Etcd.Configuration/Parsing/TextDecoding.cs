using System.Text;
using System.Text.Unicode;

namespace Etcd.Configuration.Parsing;

/// <summary>Reads values as editors and shells save them: as UTF-8, or with a byte order mark that names the encoding.</summary>
internal static class TextDecoding
{
    // The marks that .NET's file providers know. UTF-32's begins with UTF-16's, so it comes first.
    private static readonly Encoding[] Marked =
    [
        new UTF8Encoding(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true),
        new UTF32Encoding(bigEndian: false, byteOrderMark: true, throwOnInvalidCharacters: true),
        new UTF32Encoding(bigEndian: true, byteOrderMark: true, throwOnInvalidCharacters: true),
        new UnicodeEncoding(bigEndian: false, byteOrderMark: true, throwOnInvalidBytes: true),
        new UnicodeEncoding(bigEndian: true, byteOrderMark: true, throwOnInvalidBytes: true),
    ];

    /// <summary>Returns the value as UTF-8 without a byte order mark.</summary>
    /// <exception cref="FormatException">The value is not text.</exception>
    public static ReadOnlyMemory<byte> ToUtf8(ReadOnlyMemory<byte> value)
    {
        // Two bytes that are a mark of UTF-16 without any text are more likely binary data.
        Encoding? encoding = Marked.FirstOrDefault(e =>
            value.Span.StartsWith(e.Preamble) && (e is UTF8Encoding || value.Length > e.Preamble.Length));
        if (encoding is not (null or UTF8Encoding))
            return Convert(value.Span[encoding.Preamble.Length..], encoding);
        ReadOnlyMemory<byte> text = value[(encoding?.Preamble.Length ?? 0)..];
        return Utf8.IsValid(text.Span) ? text : throw new FormatException("the value is not UTF-8");
    }

    /// <summary>
    /// Removes one line end from the end of a text. Editors and <c>echo</c> add it; .NET's provider for files with one value each removes it too.
    /// </summary>
    public static string WithoutLineEnd(string text) =>
        text.EndsWith("\r\n", StringComparison.Ordinal) ? text[..^2] : text.EndsWith('\n') ? text[..^1] : text;

    private static byte[] Convert(ReadOnlySpan<byte> text, Encoding encoding)
    {
        try
        {
            return Encoding.UTF8.GetBytes(encoding.GetString(text));
        }
        catch (DecoderFallbackException)
        {
            // Do not attach the cause: its message contains bytes of the value.
            throw new FormatException($"the value is not {encoding.WebName.ToUpperInvariant()}, though its byte order mark says so");
        }
    }
}
