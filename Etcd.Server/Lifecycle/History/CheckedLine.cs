using System.IO.Hashing;
using System.Text;

namespace Etcd.Server.Lifecycle.History;

/// <summary>A file with one line of ASCII text, and that line's CRC-32 on the next. Anything after those is ignored.</summary>
internal static class CheckedLine
{
    public static byte[] Format(string line) => Encoding.ASCII.GetBytes($"{line}\n{Checksum(line)}\n");

    /// <summary>Returns an empty line if the file is corrupt.</summary>
    public static string Parse(byte[] file) => Encoding.ASCII.GetString(file).Split('\n') is [var line, var sum, ..] && sum == Checksum(line) ? line : "";

    public static string Checksum(string text) => $"{Crc32.HashToUInt32(Encoding.ASCII.GetBytes(text)):x8}";
}
