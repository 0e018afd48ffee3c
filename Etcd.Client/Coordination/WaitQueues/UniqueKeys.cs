using System.Buffers.Binary;
using System.Globalization;
using System.Security.Cryptography;

namespace Etcd.Client;

/// <summary>
/// Creates names that are unique across processes: the time in nanoseconds, as the recipes of etcd's Go client use, plus 64 random bits.
/// </summary>
/// <remarks>
/// The time alone is not enough: two processes that read the clock within one tick (100 ns) would get the same name, and if they also share a lease,
/// nothing in the store tells their keys apart. Go's recipes treat names as text and sort by revision.
/// </remarks>
internal static class UniqueKeys
{
    private const long NanosecondsPerTick = 100;

    /// <summary>Creates a key below a folder, which is passed without a trailing slash.</summary>
    public static EtcdKey Below(EtcdKey folder, TimeProvider time)
    {
        long now = (time.GetUtcNow() - DateTimeOffset.UnixEpoch).Ticks * NanosecondsPerTick;
        Span<byte> random = stackalloc byte[sizeof(ulong)];
        RandomNumberGenerator.Fill(random);
        return folder.Append(string.Create(CultureInfo.InvariantCulture, $"/{now}-{BinaryPrimitives.ReadUInt64BigEndian(random):x16}"));
    }
}
