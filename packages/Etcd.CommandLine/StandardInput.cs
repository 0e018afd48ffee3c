using System.Text;

namespace Etcd.CommandLine;

/// <summary>A command's stdin: lines of text, bytes, or the first followed by the second.</summary>
public sealed class StandardInput(Stream stream)
{
    // Latin-1 maps each byte to one character, so binary keys and values pass through. A byte order mark selects another encoding.
    private readonly Lazy<StreamReader> _reader = new(() => new StreamReader(stream, Encoding.Latin1, detectEncodingFromByteOrderMarks: true));

    /// <summary>Reads a line as <see cref="RawText"/>; null at the end.</summary>
    /// <exception cref="CommandFailedException">The line is not valid in the encoding that the byte order mark names.</exception>
    public string? ReadLine()
    {
        // StreamReader.ReadLine would also end at a carriage return inside a value.
        var line = new StringBuilder();
        int next;
        while ((next = _reader.Value.Read()) is not (-1 or '\n'))
            line.Append((char)next);

        return next == -1 && line.Length == 0 ? null : RawText.Decode(BytesOf(line.ToString().TrimEnd('\r')));
    }

    /// <summary>Reads all remaining bytes. Unless a line was read before, they include any byte order mark.</summary>
    public byte[] ReadToEnd()
    {
        if (_reader.IsValueCreated)
            return BytesOf(_reader.Value.ReadToEnd());

        using var bytes = new MemoryStream();
        stream.CopyTo(bytes);
        return bytes.ToArray();
    }

    // The reader replaces invalid text with U+FFFD.
    private byte[] BytesOf(string text) => _reader.Value.CurrentEncoding == Encoding.Latin1 ? Encoding.Latin1.GetBytes(text)
        : !text.Contains('\uFFFD', StringComparison.Ordinal) ? Encoding.UTF8.GetBytes(text)
        : throw new CommandFailedException(ExitCodes.InvalidInput, "standard input has a byte order mark, and invalid text or U+FFFD after it");
}
