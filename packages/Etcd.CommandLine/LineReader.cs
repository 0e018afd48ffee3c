using System.Text;

namespace Etcd.CommandLine;

/// <summary>
/// Reads text line by line, never past the end of a line. It also accepts Windows input: carriage returns, byte order marks, and the
/// UTF-16 that Windows PowerShell writes when it redirects output.
/// </summary>
internal sealed class LineReader(Stream input)
{
    private Encoding? _wide;
    private bool _hasBegun;

    /// <summary>Reads a line; null at the end.</summary>
    public string? ReadLine()
    {
        var line = new List<byte>();
        if (!ReadCharacter(line))
            return null;

        bool isFirst = !_hasBegun;
        if (isFirst)
            Begin(line);

        while (!EndsLine(line) && ReadCharacter(line))
        {
        }

        byte[] bytes = [.. line];
        string text = _wide is null ? RawText.Decode(bytes) : _wide.GetString(bytes);
        return (isFirst ? text.TrimStart('\uFEFF') : text).TrimEnd('\n').TrimEnd('\r');
    }

    private void Begin(List<byte> line)
    {
        _hasBegun = true;
        // UTF-8 never begins with these bytes. Read ahead only in that case, because somebody may be typing.
        if (line[0] is not (0xFE or 0xFF) || !ReadCharacter(line))
            return;

        _wide = (line[0], line[1]) switch
        {
            (0xFF, 0xFE) => Encoding.Unicode,
            (0xFE, 0xFF) => Encoding.BigEndianUnicode,
            _ => null,
        };
    }

    private bool ReadCharacter(List<byte> line)
    {
        for (int i = 0; i < (_wide is null ? 1 : 2); i++)
        {
            int next = input.ReadByte();
            if (next < 0)
                return i > 0;

            line.Add((byte)next);
        }

        return true;
    }

    private bool EndsLine(List<byte> line) =>
        _wide is null ? line[^1] == '\n' : line.Count > 1 && _wide.GetString([line[^2], line[^1]]) == "\n";
}
