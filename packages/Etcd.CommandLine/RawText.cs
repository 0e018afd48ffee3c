using System.Buffers;
using System.Text;

namespace Etcd.CommandLine;

/// <summary>
/// Converts losslessly between bytes and strings, because keys and values are bytes but .NET's arguments are strings. A byte that is
/// not valid UTF-8 maps to a lone surrogate (U+DC80 to U+DCFF, like Python's surrogateescape), and back.
/// </summary>
public static class RawText
{
    private const char First = '\uDC00';
    private const string CommandLineFile = "/proc/self/cmdline";

    /// <summary>Makes text of bytes.</summary>
    public static string Decode(ReadOnlySpan<byte> bytes)
    {
        var text = new StringBuilder(bytes.Length);
        while (bytes.Length > 0)
        {
            bool isValid = Rune.DecodeFromUtf8(bytes, out Rune rune, out int length) == OperationStatus.Done;
            text.Append(isValid ? rune.ToString() : ((char)(First + bytes[0])).ToString());
            bytes = bytes[(isValid ? length : 1)..];
        }

        return text.ToString();
    }

    /// <summary>Makes bytes of text.</summary>
    public static byte[] Encode(string text)
    {
        if (!text.AsSpan().ContainsAnyInRange('\uDC80', '\uDCFF'))
            return Encoding.UTF8.GetBytes(text);

        var bytes = new ArrayBufferWriter<byte>(text.Length);
        ReadOnlySpan<char> rest = text;
        while (rest.Length > 0)
        {
            if (Rune.DecodeFromUtf16(rest, out Rune rune, out int length) == OperationStatus.Done)
                bytes.Advance(rune.EncodeToUtf8(bytes.GetSpan(4)));
            else
                bytes.Write([(byte)(rest[0] - First)]);

            rest = rest[length..];
        }

        return bytes.WrittenSpan.ToArray();
    }

    /// <summary>The arguments of this process with their original bytes. .NET replaces bytes that are not valid UTF-8 with U+FFFD.</summary>
    /// <param name="arguments">The arguments as .NET passes them.</param>
    public static IReadOnlyList<string> Arguments(string[] arguments)
    {
        if (!arguments.Any(a => a.Contains('\uFFFD', StringComparison.Ordinal)) || !File.Exists(CommandLineFile))
            return arguments;

        // Each argument ends in a zero byte. The names of the runtime and the program may come first.
        var all = new List<string>();
        ReadOnlySpan<byte> rest = File.ReadAllBytes(CommandLineFile);
        for (int end = rest.IndexOf((byte)0); end >= 0; end = rest.IndexOf((byte)0))
        {
            all.Add(Decode(rest[..end]));
            rest = rest[(end + 1)..];
        }

        return all[^arguments.Length..];
    }
}
