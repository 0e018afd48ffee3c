using System.Buffers.Binary;
using Google.Protobuf;

namespace Etcd.Bench.Load;

/// <summary>
/// One of a client's messages. The requests of a workload differ only in a few digits and numbers, so each client encodes its messages once and then
/// overwrites those.
/// </summary>
internal sealed class RequestMessage
{
    /// <summary>The value for a number field that <see cref="SetNumber"/> overwrites: it is encoded in ten bytes, the most that a number takes.</summary>
    public const long NumberPlaceholder = -1;

    private const int PrefixBytes = 5;
    private const byte KeyPlaceholderByte = 0xFE;
    private static readonly byte[] EncodedNumber = [0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0xFF, 0x01];

    private readonly int _keyBytes;
    private readonly int[] _keys;
    private readonly int[] _numbers;

    /// <summary>Encodes a message.</summary>
    /// <param name="body">The message, with placeholders for what is set later.</param>
    /// <param name="keyBytes">The size of its keys.</param>
    /// <param name="answerBytesMin">The minimum size of a valid answer.</param>
    /// <param name="method">The index of its method's path.</param>
    public RequestMessage(IMessage body, int keyBytes, int answerBytesMin, int method = 0)
    {
        byte[] encoded = body.ToByteArray();
        Bytes = new byte[PrefixBytes + encoded.Length];
        BinaryPrimitives.WriteInt32BigEndian(Bytes.AsSpan(1), encoded.Length);
        encoded.CopyTo(Bytes, PrefixBytes);
        AnswerBytesMin = answerBytesMin;
        Method = method;
        _keyBytes = keyBytes;
        _numbers = FindAll(Bytes, EncodedNumber);
        _keys = FindAll(Bytes, KeyPlaceholder(keyBytes).Span);
    }

    /// <summary>The message including gRPC's prefix.</summary>
    public byte[] Bytes { get; }

    public int AnswerBytesMin { get; }

    public int Method { get; }

    public static ByteString KeyPlaceholder(int bytes) => ByteString.CopyFrom([.. Enumerable.Repeat(KeyPlaceholderByte, bytes)]);

    /// <summary>Writes one of its keys, as decimal digits.</summary>
    public void SetKey(int index, long key)
    {
        Span<byte> digits = Bytes.AsSpan(_keys[index], _keyBytes);
        for (int i = digits.Length - 1; i >= 0; i--, key /= 10)
            digits[i] = (byte)('0' + (key % 10));
    }

    /// <summary>Writes one of its numbers, always in ten bytes: protobuf allows leading zeros.</summary>
    public void SetNumber(long number, int index = 0)
    {
        Span<byte> target = Bytes.AsSpan(_numbers[index], EncodedNumber.Length);
        for (int i = 0; i < target.Length; i++, number >>>= 7)
            target[i] = (byte)((number & 0x7F) | (i < target.Length - 1 ? 0x80L : 0));
    }

    private static int[] FindAll(ReadOnlySpan<byte> text, ReadOnlySpan<byte> sought)
    {
        var found = new List<int>();
        for (int from = 0; text[from..].IndexOf(sought) is >= 0 and int at; from += at + sought.Length)
            found.Add(from + at);
        return [.. found];
    }
}
