using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Etcd.Protocol.Wire;

namespace Etcd.Bench.Profile.Bare;

/// <summary>The last put of each key, in a hash table: no order and no history. Not inlined, so that the profile finds it.</summary>
internal sealed class BareStore
{
    private readonly ConcurrentDictionary<int, byte[]> _puts = new();

    [MethodImpl(MethodImplOptions.NoInlining)]
    public void Put(byte[] put)
    {
        // In place, so that the garbage collector has nothing to keep. A read at the same time would see a mix; the profile makes none.
        int key = KeyOf(put);
        if (_puts.TryGetValue(key, out byte[]? last) && last.Length == put.Length)
            put.CopyTo(last, 0);
        else
            _puts[key] = put;
    }

    /// <summary>The put of a range's key; empty if there was none.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public byte[] Read(byte[] range) => _puts.TryGetValue(KeyOf(range), out byte[]? put) ? put : [];

    // The key is the first field of both requests. Its hash stands for it: no caller looks at the values.
    private static int KeyOf(byte[] request)
    {
        var reader = new ProtoReader(request);
        _ = reader.ReadTag();
        var hash = default(HashCode);
        hash.AddBytes(reader.ReadBytes());
        return hash.ToHashCode();
    }
}
