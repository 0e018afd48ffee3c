using System.Buffers.Binary;
using System.Security.Cryptography;

namespace Etcd.Client.Hosting;

/// <summary>A partition that this instance owns. For unit tests, see <see cref="EtcdWorkFakes"/>.</summary>
public sealed class EtcdPartition : EtcdClaim
{
    internal EtcdPartition(IClaim claim, string name, int index, int count)
        : base(claim) => (Name, Index, Count) = (name, index, count);

    /// <summary>The partition's name. For a numbered partition, this is its index.</summary>
    public string Name { get; }

    /// <summary>The partition's zero-based index. Named partitions are numbered in the ordinal order of their names.</summary>
    public int Index { get; }

    /// <summary>The number of partitions in its group.</summary>
    public int Count { get; }

    /// <summary>
    /// Maps a key, such as a customer's id, to a partition's index. Unlike <see cref="string.GetHashCode()"/>, it is the same in every process and
    /// version: the first eight bytes of the key's SHA-256 hash, as a big-endian number, modulo the count.
    /// </summary>
    public static int IndexOf(EtcdKey key, int count)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(count);
        Span<byte> hash = stackalloc byte[SHA256.HashSizeInBytes];
        SHA256.HashData(key.Span, hash);
        return (int)(BinaryPrimitives.ReadUInt64BigEndian(hash) % (ulong)count);
    }

    /// <summary>Whether <see cref="IndexOf"/> maps a key to this partition.</summary>
    public bool Contains(EtcdKey key) => IndexOf(key, Count) == Index;
}
