using System.Globalization;
using System.Text;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Primitives;
using Grpc.Core;

namespace Etcd.Server.Api.Concurrency;

/// <summary>
/// The queue for a lock or an election, in the key layout of etcd's client libraries: the name, a slash, and the lease id in
/// hexadecimal, as in <c>jobs/694d7dc9c1b2f00a</c>. The oldest key comes first.
/// </summary>
internal sealed class WaitQueue
{
    private const byte Slash = (byte)'/';

    // The name is copied into the queue's bounds, the caller's key, its transactions and its watch.
    private const int NameCopies = 12;

    /// <exception cref="Protocol.Errors.EtcdErrorException">The call has no memory for so long a name.</exception>
    public WaitQueue(ReadOnlySpan<byte> name, ServerCallContext call)
    {
        call.Memory().Hold(MemoryUse.Kept, call.Memory()[MemoryUse.Kept] + ((long)NameCopies * name.Length));
        Prefix = [.. name, Slash];
        // The first key after all keys with the prefix.
        End = [.. name, Slash + 1];
    }

    /// <summary>The common prefix of all keys in the queue.</summary>
    public byte[] Prefix { get; }

    /// <summary>The exclusive end of the queue's key range.</summary>
    public byte[] End { get; }

    /// <summary>The key for a lease; a negative id has a minus sign, as Go formats it.</summary>
    public byte[] KeyOf(LeaseId lease)
    {
        string digits = lease.Value >= 0
            ? lease.Value.ToString("x", CultureInfo.InvariantCulture)
            : "-" + unchecked((ulong)-lease.Value).ToString("x", CultureInfo.InvariantCulture);
        return [.. Prefix, .. Encoding.ASCII.GetBytes(digits)];
    }
}
