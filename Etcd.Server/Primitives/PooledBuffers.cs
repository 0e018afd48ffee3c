using System.Buffers;

namespace Etcd.Server.Primitives;

/// <summary>Pools buffers of any size. The shared pool alone would keep a large array of each size for every thread. Thread-safe.</summary>
internal static class PooledBuffers
{
    private const int SharedBytesMax = 64 * 1024;
    private const int PooledBytesMax = 2 << 20;

    private static readonly ArrayPool<byte> Large = ArrayPool<byte>.Create(PooledBytesMax, maxArraysPerBucket: 2);

    public static byte[] Rent(int bytes)
    {
        LargeArrayAllocator.Expect(bytes);
        return bytes > PooledBytesMax ? LargeArrayAllocator.Bytes(bytes) : PoolFor(bytes).Rent(bytes);
    }

    public static void Return(byte[] buffer) => PoolFor(buffer.Length).Return(buffer);

    private static ArrayPool<byte> PoolFor(int bytes) => bytes <= SharedBytesMax ? ArrayPool<byte>.Shared : Large;
}
