namespace Etcd.Server.Hosting.Listeners;

/// <summary>
/// Finds the headers of HTTP/2 frames in one direction of a connection (RFC 9113, section 4.1: 3 bytes length, then type, flags, and 4 bytes stream),
/// however the data is split. Finds none if the connection does not start as HTTP/2.
/// </summary>
internal struct FrameHeaderScanner
{
    /// <summary>The type of DATA frames.</summary>
    public const byte Data = 0;

    /// <summary>The type of HEADERS frames, which start requests and responses.</summary>
    public const byte Headers = 1;

    /// <summary>The type of PING frames, including acknowledgements.</summary>
    public const byte Ping = 6;

    private const int HeadBytes = 9;
    private const byte AnswerFlag = 1;

    // The header in progress, with the last byte lowest. The stream, at its end, is not stored.
    private ulong _head;
    private int _headBytes;
    private int _contentLeft;
    private int _prefaceLeft;
    private bool _isOther;

    /// <summary>For data from a client, which starts with a preface.</summary>
    public static FrameHeaderScanner OfClient => new() { _prefaceLeft = Preface.Length };

    /// <summary>For data from a server.</summary>
    public static FrameHeaderScanner OfServer => default;

    /// <summary>Whether the next byte starts a frame.</summary>
    public readonly bool IsBetweenFrames => _headBytes == 0 && _contentLeft == 0 && _prefaceLeft == 0 && !_isOther;

    private static ReadOnlySpan<byte> Preface => "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"u8;

    /// <summary>Reads up to and including the next frame header.</summary>
    /// <param name="bytes">The data; what was read is cut off.</param>
    /// <param name="frame">The frame.</param>
    /// <returns>False if the data contains no further header; all of it was read.</returns>
    public bool Next(ref ReadOnlySpan<byte> bytes, out Frame frame)
    {
        frame = default;
        TakePreface(ref bytes);
        while (!_isOther && bytes.Length > 0)
        {
            if (_contentLeft > 0)
            {
                int content = Math.Min(_contentLeft, bytes.Length);
                _contentLeft -= content;
                bytes = bytes[content..];
                continue;
            }

            if (_headBytes < sizeof(ulong))
                _head = (_head << 8) | bytes[0];

            bytes = bytes[1..];
            if (++_headBytes == HeadBytes)
            {
                _headBytes = 0;
                _contentLeft = (int)(_head >> 40);
                frame = new Frame((byte)(_head >> 32), ((byte)(_head >> 24) & AnswerFlag) != 0);
                _head = 0;
                return true;
            }
        }

        return false;
    }

    private void TakePreface(ref ReadOnlySpan<byte> bytes)
    {
        int length = Math.Min(_prefaceLeft, bytes.Length);
        if (length > 0)
        {
            _isOther = !bytes[..length].SequenceEqual(Preface.Slice(Preface.Length - _prefaceLeft, length));
            _prefaceLeft -= length;
            bytes = bytes[length..];
        }
    }

    /// <summary>The contents of a frame header.</summary>
    /// <param name="Type">The frame's type.</param>
    /// <param name="IsAck">The first flag, which is ACK for PING and SETTINGS frames.</param>
    public readonly record struct Frame(byte Type, bool IsAck);
}
