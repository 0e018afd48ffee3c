using System.Runtime.CompilerServices;
using Etcd.Server.Primitives;

namespace Etcd.Server.Storage.Index;

/// <summary>
/// Brings what the puts of several keys will need into the processor's cache. In a large index, a put waits for memory three times in a row: for its
/// leaf, its key and its versions. Here each of these is asked for all keys before the first is used, so the waits overlap. Changes nothing. Writer
/// thread only.
/// </summary>
internal static class KeyPrefetch
{
    /// <summary>The most keys at a time. Their lines fill half of a cache of 32 KiB.</summary>
    public const int KeysMax = 16;

    /// <summary>Asks for what the puts of up to <see cref="KeysMax"/> keys need. The keys need not exist.</summary>
    public static void Run(KeyIndex index, ReadOnlySpan<ReadOnlyMemory<byte>> keys)
    {
        var room = default(PerKey<IndexNode>);
        Span<IndexNode> nodes = ((Span<IndexNode>)room)[..keys.Length];
        nodes.Fill(index.Root);
        // All leaves are at the same depth.
        while (nodes is [InnerNode, ..])
        {
            for (int i = 0; i < keys.Length; i++)
            {
                if (nodes[i] is InnerNode inner)
                    nodes[i] = inner.Descend(inner.ChildOf(index.Slabs, keys[i].Span));
            }
        }

        Span<uint> handles = stackalloc uint[KeysMax];
        int found = 0;
        for (int i = 0; i < keys.Length; i++)
        {
            if (nodes[i].Guess(keys[i].Span) is not 0 and uint handle)
            {
                handles[found++] = handle;
                Prefetch.Words(ref index.Slabs.At(handle), KeyRecord.Words(keys[i].Length) - 1);
            }
        }

        foreach (uint handle in handles[..found])
            index.Versions.PrefetchNewest(handle);
    }

    /// <summary>Room for <see cref="KeysMax"/> items on the stack.</summary>
    [InlineArray(KeysMax)]
    internal struct PerKey<T>
    {
        private T _first;
    }
}
