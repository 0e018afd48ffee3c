using System.Text;

namespace Etcd.Server.Primitives;

/// <summary>Reads text as editors and shells save it: as UTF-8, or in the encoding that its byte order mark names.</summary>
internal static class TextInput
{
    /// <summary>The rest of a sentence about input that is not text.</summary>
    public const string Refusal = "is neither UTF-8 nor UTF-16 with a byte order mark";

    // The reader needs to see only the start.
    private const int BufferBytes = 128;

    /// <summary>Returns the text without its byte order mark; null if the bytes are not valid text.</summary>
    public static string? Decode(ReadOnlySpan<byte> bytes)
    {
        using var reader = new StreamReader(new MemoryStream(bytes.ToArray()), Encoding.UTF8, true, BufferBytes);
        _ = reader.Peek();
        // The reader's own decoders replace what is invalid.
        var strict = Encoding.GetEncoding(reader.CurrentEncoding.CodePage, EncoderFallback.ExceptionFallback, DecoderFallback.ExceptionFallback);
        try
        {
            return strict.GetString(bytes.StartsWith(strict.Preamble) ? bytes[strict.Preamble.Length..] : bytes);
        }
        catch (DecoderFallbackException)
        {
            return null;
        }
    }

    /// <summary>Tolerates invalid text, which a PEM file may have outside its blocks.</summary>
    public static string DecodePem(byte[] bytes)
    {
        using var reader = new StreamReader(new MemoryStream(bytes));
        return reader.ReadToEnd();
    }

    /// <exception cref="FormatException">The input is not base64, or does not encode text.</exception>
    public static string FromBase64(string base64) =>
        Decode(Convert.FromBase64String(base64)) ?? throw new FormatException($"its content {Refusal}");
}
