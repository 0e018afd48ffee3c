using System.IO.Hashing;
using System.Text;

namespace Etcd.Server.Lifecycle.History;

/// <summary>
/// The format of a file with one line of ASCII text, followed by a line with its CRC-32. Any further content is ignored.
/// </summary>
internal static class ChecksummedLine
{
    public static byte[] Format(string line) => Encoding.ASCII.GetBytes($"{line}\n{Checksum(line)}\n");

    /// <summary>Returns an empty line if the file is corrupt.</summary>
    public static string Parse(byte[] file) => Encoding.ASCII.GetString(file).Split('\n') is [var line, var sum, ..] && sum == Checksum(line) ? line : "";

    public static string Checksum(string text) => $"{Crc32.HashToUInt32(Encoding.ASCII.GetBytes(text)):x8}";
}
