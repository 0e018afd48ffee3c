using System.Text;

namespace Etcd.Server.Primitives;

/// <summary>Reads text as editors and shells save it: as UTF-8, or in the encoding that its byte order mark names.</summary>
internal static class TextInput
{
    /// <summary>The rest of a sentence about input that is not text.</summary>
    public const string Refusal = "is neither UTF-8 nor UTF-16 with a byte order mark";

    // Most inputs are single settings.
    private const int BufferBytes = 128;

    private static readonly UTF8Encoding Strict = new(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true);

    /// <summary>Returns the text without its byte order mark; null if the bytes are not valid text.</summary>
    public static string? Decode(ReadOnlySpan<byte> bytes)
    {
        using var reader = new StreamReader(new MemoryStream(bytes.ToArray()), Strict, detectEncodingFromByteOrderMarks: true, BufferBytes);
        try
        {
            // For UTF-16 and UTF-32, the reader picks a decoder that replaces what is invalid.
            string text = reader.ReadToEnd();
            return reader.CurrentEncoding == Strict || !text.Contains('\uFFFD', StringComparison.Ordinal) ? text : null;
        }
        catch (DecoderFallbackException)
        {
            return null;
        }
    }

    /// <exception cref="FormatException">The input is not base64, or does not encode text.</exception>
    public static string FromBase64(string base64) =>
        Decode(Convert.FromBase64String(base64)) ?? throw new FormatException($"its content {Refusal}");
}
