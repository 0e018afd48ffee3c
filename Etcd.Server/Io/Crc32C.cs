using System.Buffers.Binary;
using System.Numerics;

namespace Etcd.Server.Io;

/// <summary>
/// CRC-32C (Castagnoli) as a running value: <c>Append(Append(0, a), b) == Append(0, ab)</c>, with the same results as Go's hash/crc32 for
/// that polynomial. Uses the processor's instruction if it has one.
/// <para>Each step of a CRC depends on the previous one, although the processor could run three at a time. Long data is therefore processed
/// as three independent blocks, whose results are then combined: the effect of a block of zeros on a value is linear in that value (a
/// table).</para>
/// </summary>
internal static class Crc32C
{
    private const int BlockBytes = 512;

    // Polynomials are bit-reversed: the highest bit is the coefficient of x^0.
    private const uint Polynomial = 0x82F63B78;
    private const uint One = 1U << 31;

    // For each byte of a length, the factor that appends so many zero bytes.
    private static readonly uint[] LengthFactors = MakeLengthFactors();

    // For each byte of a value, the effect of a block of zeros after it.
    private static readonly uint[] ZeroShifts = MakeZeroShifts();

    /// <summary>Continues <paramref name="crc"/> (0 to begin) over <paramref name="data"/>.</summary>
    public static uint Append(uint crc, ReadOnlySpan<byte> data)
    {
        uint state = ~crc;
        while (data.Length >= 3 * BlockBytes)
        {
            state = AppendThree(state, data[..(3 * BlockBytes)]);
            data = data[(3 * BlockBytes)..];
        }

        while (data.Length >= sizeof(ulong))
        {
            state = BitOperations.Crc32C(state, BinaryPrimitives.ReadUInt64LittleEndian(data));
            data = data[sizeof(ulong)..];
        }

        foreach (byte value in data)
            state = BitOperations.Crc32C(state, value);

        return ~state;
    }

    /// <summary>As <see cref="Append"/>, for data of which only the CRC and the length are known.</summary>
    public static uint Combine(uint crc, uint dataCrc, int dataLength)
    {
        for (int row = 0; dataLength > 0; row += 256, dataLength >>= 8)
            crc = Multiply(crc, LengthFactors[row | (dataLength & 0xFF)]);

        return crc ^ dataCrc;
    }

    private static uint Multiply(uint a, uint b)
    {
        uint product = 0;
        for (; a != 0; a <<= 1)
        {
            product ^= (a >> 31) * b;
            b = (b >> 1) ^ ((b & 1) * Polynomial);
        }

        return product;
    }

    private static uint[] MakeLengthFactors()
    {
        uint[] table = new uint[4 * 256];
        uint step = One >> 8;
        for (int row = 0; row < table.Length; row += 256)
        {
            table[row] = One;
            for (int value = 1; value < 256; value++)
                table[row | value] = Multiply(table[row | (value - 1)], step);

            step = Multiply(table[row | 255], step);
        }

        return table;
    }

    private static uint AppendThree(uint state, ReadOnlySpan<byte> data)
    {
        ReadOnlySpan<byte> first = data[..BlockBytes];
        ReadOnlySpan<byte> second = data.Slice(BlockBytes, BlockBytes);
        ReadOnlySpan<byte> third = data.Slice(2 * BlockBytes, BlockBytes);
        uint secondState = 0;
        uint thirdState = 0;
        for (int at = 0; at < BlockBytes; at += sizeof(ulong))
        {
            state = BitOperations.Crc32C(state, BinaryPrimitives.ReadUInt64LittleEndian(first[at..]));
            secondState = BitOperations.Crc32C(secondState, BinaryPrimitives.ReadUInt64LittleEndian(second[at..]));
            thirdState = BitOperations.Crc32C(thirdState, BinaryPrimitives.ReadUInt64LittleEndian(third[at..]));
        }

        return Shift(Shift(state) ^ secondState) ^ thirdState;
    }

    private static uint Shift(uint state)
    {
        uint[] table = ZeroShifts;
        return table[state & 0xFF] ^ table[0x100 | ((state >> 8) & 0xFF)] ^ table[0x200 | ((state >> 16) & 0xFF)] ^ table[0x300 | (state >> 24)];
    }

    private static uint[] MakeZeroShifts()
    {
        uint[] table = new uint[4 * 256];
        for (int bit = 0; bit < 32; bit++)
        {
            uint state = 1U << bit;
            for (int at = 0; at < BlockBytes; at += sizeof(ulong))
                state = BitOperations.Crc32C(state, 0UL);

            // Add the bit's effect to all values of its byte that have it set.
            int row = (bit / 8) << 8;
            for (int value = 0; value < 256; value++)
                table[row | value] ^= (value & (1 << (bit % 8))) != 0 ? state : 0;
        }

        return table;
    }
}
