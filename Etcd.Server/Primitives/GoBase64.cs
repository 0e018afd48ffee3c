namespace Etcd.Server.Primitives;

/// <summary>Decodes base64 whose unused last bits may be set. Go ignores them, and .NET rejects them.</summary>
internal static class GoBase64
{
    private const string Alphabet = "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/";

    /// <exception cref="FormatException">The text is not padded base64 in the standard alphabet.</exception>
    public static byte[] Decode(string text) => Decode(text.ToCharArray(), text.Length);

    /// <summary>Decodes the start of a buffer, which it may change.</summary>
    /// <inheritdoc cref="Decode(string)"/>
    public static byte[] Decode(char[] buffer, int length)
    {
        Span<char> text = buffer.AsSpan(0, length);
        int last = text.LastIndexOfAnyExcept("= \t\r\n");
        // Each padding character leaves two bits unused.
        int unused = 2 * text[(last + 1)..].Count('=');
        if (last >= 0 && unused is 2 or 4 && Alphabet.IndexOf(text[last], StringComparison.Ordinal) is >= 0 and int digit)
            text[last] = Alphabet[digit >> unused << unused];

        return Convert.FromBase64CharArray(buffer, 0, length);
    }
}
