using System.Text;

namespace Etcd.Server.Hosting.Flags;

/// <summary>The value of a flag that must not appear in logs or errors.</summary>
internal sealed record Secret(string Value)
{
    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: true, throwOnInvalidBytes: true);

    /// <summary>The lines that are not empty, without surrounding white space.</summary>
    public string[] Lines() => Value.Split('\n', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries);

    /// <summary>Reads a text file, without the byte order mark and the final line breaks that editors add.</summary>
    /// <exception cref="FlagException">The file cannot be read.</exception>
    public static Secret Read(string flag, string path)
    {
        try
        {
            return new Secret(File.ReadAllText(path, StrictUtf8).TrimEnd('\r', '\n'));
        }
        catch (DecoderFallbackException)
        {
            // The exception's message would quote the content.
            throw new FlagException($"--{flag}: {path} is not UTF-8 text");
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FlagException($"--{flag}: {e.Message}");
        }
    }

    /// <inheritdoc/>
    public override string ToString() => "(hidden)";
}
