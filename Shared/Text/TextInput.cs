using System.Text;

namespace Etcd.Server.Primitives;

/// <summary>Reads text as editors and shells save it: as UTF-8, or in the encoding that its byte order mark names.</summary>
internal static class TextInput
{
    /// <summary>The rest of a sentence about input that is not text.</summary>
    public const string Refusal = "is neither UTF-8 nor UTF-16 with a byte order mark";

    // The reader needs to see only the start.
    private const int BufferBytes = 128;

    // Far more than a bundle of all public CAs.
    private const int FileMebibytesMax = 16;

#pragma warning disable RS0030 // These files are the operator's, not a member's data.
    /// <summary>Reads a secret or a configuration file, which may be a pipe.</summary>
    /// <exception cref="IOException">It cannot be read, or is too large to be such a file.</exception>
    public static byte[] ReadFile(string path)
    {
        using FileStream file = File.OpenRead(path);
        return ReadFile(file);
    }

    /// <inheritdoc cref="ReadFile(string)"/>
    public static byte[] ReadFile(FileStream file)
    {
        using var content = new MemoryStream();
        byte[] buffer = new byte[4096];
        for (int read; (read = file.Read(buffer)) > 0;)
        {
            content.Write(buffer, 0, read);
            if (content.Length > FileMebibytesMax << 20)
                throw new IOException($"{file.Name} is larger than {FileMebibytesMax} MiB");
        }

        return content.ToArray();
    }
#pragma warning restore RS0030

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
