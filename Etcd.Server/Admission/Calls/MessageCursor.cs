namespace Etcd.Server.Admission.Calls;

/// <summary>Tracks the boundaries of gRPC messages: a flag byte, the length as four bytes, big-endian, and that many bytes.</summary>
internal struct MessageCursor
{
    private const int PrefixBytes = 5;

    // The number of bytes seen of the current message's prefix; zero between messages.
    private int _prefixBytes;

    // The length so far while the prefix is incomplete, and then the bytes that are missing.
    private uint _remaining;

    public readonly bool IsWithinMessage => _prefixBytes > 0;

    public void Advance(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            int taken = 1;
            if (_prefixBytes == PrefixBytes)
            {
                taken = (int)Math.Min(_remaining, (uint)bytes.Length);
                _remaining -= (uint)taken;
            }
            else if (_prefixBytes++ > 0)
            {
                _remaining = (_remaining << 8) | bytes[0];
            }

            bytes = bytes[taken..];
            if (_prefixBytes == PrefixBytes && _remaining == 0)
                _prefixBytes = 0;
        }
    }
}
