using System.Buffers.Text;
using System.Text;

namespace Etcd.CommandLine.Output;

/// <summary>
/// Writes JSON as Go's encoding/json does, byte for byte: no spaces, &lt;, &gt; and &amp; escaped, bytes in base64. A property with
/// its default value is omitted, as most of etcd's are (omitempty); pass <c>always</c> to write it anyway. Not safe for concurrent
/// use.
/// </summary>
/// <param name="output">Receives the text.</param>
public sealed class GoJson(ByteOutput output)
{
    private bool _follows;

    /// <summary>Writes an object as a member, as an element of a list, or by itself (without a name).</summary>
    public void Object(string? name, Action members)
    {
        Open(name, "{"u8);
        members();
        Close("}"u8);
    }

    /// <summary>Writes a message as a property, unless it is null.</summary>
    public void Object<T>(string? name, T? value, Action<GoJson, T> write)
        where T : class
    {
        if (value is null)
            return;

        Open(name, "{"u8);
        write(this, value);
        Close("}"u8);
    }

    /// <summary>Writes a list of objects. An empty list is omitted unless <c>always</c> is set.</summary>
    public void List<T>(string? name, IReadOnlyCollection<T> items, Action<GoJson, T> write, bool always = false)
    {
        if (items.Count == 0 && !always)
            return;

        Open(name, "["u8);
        foreach (T item in items)
        {
            Open(null, "{"u8);
            write(this, item);
            Close("}"u8);
        }

        Close("]"u8);
    }

    /// <summary>Writes a list of texts; nothing if it is empty.</summary>
    public void Texts(string name, IReadOnlyCollection<string> items)
    {
        if (items.Count == 0)
            return;

        Open(name, "["u8);
        foreach (string item in items)
        {
            Separate();
            WriteText(item);
        }

        Close("]"u8);
    }

    /// <summary>Writes a list of byte strings in base64; nothing if it is empty.</summary>
    public void ByteStrings(string name, IEnumerable<ReadOnlyMemory<byte>> items)
    {
        bool isOpen = false;
        foreach (ReadOnlyMemory<byte> item in items)
        {
            if (!isOpen)
                Open(name, "["u8);

            isOpen = true;
            Separate();
            WriteBase64(item.Span);
        }

        if (isOpen)
            Close("]"u8);
    }

    /// <summary>Writes a signed number.</summary>
    public void Number(string name, long value, bool always = false) => Member(name, value != 0 || always, GoText.Number(value));

    /// <summary>Writes an unsigned number.</summary>
    public void Number(string name, ulong value, bool always = false) => Member(name, value != 0 || always, GoText.Number(value));

    /// <summary>Writes a Boolean. False is omitted unless <c>always</c> is set.</summary>
    public void Bool(string name, bool value, bool always = false) => Member(name, value || always, GoText.Bool(value));

    /// <summary>Writes null, as Go does for a nil slice or pointer without omitempty.</summary>
    public void Null(string? name = null)
    {
        if (name is null)
            Separate();
        else
            Name(name);

        output.Write("null"u8);
    }

    /// <summary>Writes a string. An empty one is omitted unless <c>always</c> is set.</summary>
    public void Text(string name, string value, bool always = false)
    {
        if (value.Length == 0 && !always)
            return;

        Name(name);
        WriteText(value);
    }

    /// <summary>Writes bytes in base64; nothing if there are none.</summary>
    public void Bytes(string name, ReadOnlySpan<byte> value)
    {
        if (value.IsEmpty)
            return;

        Name(name);
        WriteBase64(value);
    }

    private void Member(string name, bool isThere, string value)
    {
        if (!isThere)
            return;

        Name(name);
        output.Write(value);
    }

    private void Open(string? name, ReadOnlySpan<byte> bracket)
    {
        if (name is null)
            Separate();
        else
            Name(name);

        output.Write(bracket);
        _follows = false;
    }

    private void Close(ReadOnlySpan<byte> bracket)
    {
        output.Write(bracket);
        _follows = true;
    }

    private void Name(string name)
    {
        Separate();
        WriteText(name);
        output.Write(":"u8);
    }

    private void Separate()
    {
        if (_follows)
            output.Write(","u8);

        _follows = true;
    }

    private void WriteBase64(ReadOnlySpan<byte> value)
    {
        byte[] text = new byte[Base64.GetMaxEncodedToUtf8Length(value.Length)];
        Base64.EncodeToUtf8(value, text, out _, out _);
        output.Write("\""u8);
        output.Write(text);
        output.Write("\""u8);
    }

    private void WriteText(string value)
    {
        StringBuilder text = new StringBuilder(value.Length + 2).Append('"');
        foreach (Rune rune in value.EnumerateRunes())
        {
            _ = rune.Value switch
            {
                '"' => text.Append("\\\""),
                '\\' => text.Append(@"\\"),
                '\b' => text.Append(@"\b"),
                '\f' => text.Append(@"\f"),
                '\n' => text.Append(@"\n"),
                '\r' => text.Append(@"\r"),
                '\t' => text.Append(@"\t"),
                < ' ' or '<' or '>' or '&' or 0x2028 or 0x2029 => text.Append(@"\u").Append(rune.Value.ToString("x4", null)),
                _ => text.Append(rune),
            };
        }

        output.Write(text.Append('"').ToString());
    }
}
