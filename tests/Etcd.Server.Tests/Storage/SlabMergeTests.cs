using System.Runtime.InteropServices;
using Etcd.Server.Storage.Index;

namespace Etcd.Server.Tests.Storage;

/// <summary>Goal: the index takes little more memory than it reports. Method: blocks that all grow as version chunks do.</summary>
public sealed class SlabMergeTests
{
    [Fact]
    public void Outgrown_blocks_are_reused_for_larger_ones_and_never_overlap()
    {
        var slabs = new Slabs { MergesFromBytes = 0 };
        var blocks = new (uint Handle, int Words)[5000];
        for (int words = 4; words < 300; words += words / 4)
        {
            for (int i = 0; i < blocks.Length; i++)
            {
                (uint old, int oldWords) = blocks[i];
                blocks[i] = (slabs.Allocate(words), words);
                MemoryMarshal.CreateSpan(ref slabs.At(blocks[i].Handle), words).Fill(i);
                if (old == 0)
                    continue;

                Assert.False(MemoryMarshal.CreateSpan(ref slabs.At(old), oldWords).ContainsAnyExcept(i));
                slabs.Retire(old, oldWords);
                slabs.Reclaim();
            }
        }

        Assert.InRange(slabs.ReservedBytes, slabs.UsedBytes, slabs.UsedBytes * 3 / 2);
    }

    [Fact]
    public void Retiring_a_block_takes_little_more_than_its_8_bytes_however_many_are_retired_at_once()
    {
        var slabs = new Slabs();
        uint[] handles = [.. Enumerable.Range(0, (1 << 19) + 1).Select(_ => slabs.Allocate(1))];
        long before = GC.GetAllocatedBytesForCurrentThread();
        foreach (uint handle in handles)
            slabs.Retire(handle, 1);

        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 9L * handles.Length);
        slabs.Reclaim();
        Assert.Equal(8L * handles.Length, slabs.UsedBytes);
        slabs.Reclaim();
        Assert.Equal((0, false), (slabs.UsedBytes, slabs.HasRetired));
    }
}
