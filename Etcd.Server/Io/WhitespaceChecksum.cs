using System.Text;

namespace Etcd.Server.Io;

/// <summary>
/// A text's CRC-32C as 32 blanks: a space for 0 and a tab for 1, highest bit first. A file stays readable for parsers that skip
/// white space.
/// </summary>
internal static class WhitespaceChecksum
{
    private const int Length = 32;

    public static string Of(string text) => $"{Crc32C.Append(0, Encoding.UTF8.GetBytes(text)):B32}".Replace('0', ' ').Replace('1', '\t');

    /// <summary>
    /// Whether a text ends with a checksum that does not match the text before it. The corrupt character may be in the checksum.
    /// </summary>
    public static bool IsWrongAtEndOf(string text) =>
        text.Length > Length && text[^Length..].Count(static c => c is ' ' or '\t') >= Length - 1 && text[^Length..] != Of(text[..^Length]);
}
