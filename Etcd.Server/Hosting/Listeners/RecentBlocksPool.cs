using System.Buffers;
using Microsoft.AspNetCore.Connections;
using Microsoft.Extensions.DependencyInjection;

namespace Etcd.Server.Hosting.Listeners;

/// <summary>
/// Gives a thread the blocks that it has returned last, which are still in the processor's cache. Kestrel's own pool is a queue: after a burst it has
/// thousands of blocks, and hands out the one that was unused the longest. A call rents several, and would wait for the memory of each. Thread-safe.
/// <para>A block may outlive its pool and serve another. That is safe because Kestrel's blocks are arrays, which only the garbage collector frees.</para>
/// </summary>
/// <param name="inner">Kestrel's pool. It makes the blocks, takes those that a thread has no room for, and frees them when they stay unused.</param>
internal sealed class RecentBlocksPool(MemoryPool<byte> inner) : MemoryPool<byte>
{
    /// <summary>The most blocks that a thread keeps, for all pools of the process together: 256 KiB of Kestrel's.</summary>
    public const int KeptMax = 64;

    [ThreadStatic]
    private static Kept? s_kept;

    /// <inheritdoc/>
    public override int MaxBufferSize { get; } = inner.MaxBufferSize;

    /// <summary>Puts such a pool before each that Kestrel creates. Call it after Kestrel's services are added.</summary>
    public static void AddTo(IServiceCollection services)
    {
        if (services.LastOrDefault(static service => service.ServiceType == typeof(IMemoryPoolFactory<byte>))?.ImplementationFactory is { } kestrels)
            services.AddSingleton<IMemoryPoolFactory<byte>>(provider => new Factory((IMemoryPoolFactory<byte>)kestrels(provider)));
    }

    /// <inheritdoc/>
    public override IMemoryOwner<byte> Rent(int minBufferSize = -1) => s_kept?.TryTake(minBufferSize) ?? new Block(inner.Rent(minBufferSize));

    /// <inheritdoc/>
    protected override void Dispose(bool disposing) => inner.Dispose();

    private sealed class Factory(IMemoryPoolFactory<byte> kestrels) : IMemoryPoolFactory<byte>
    {
        public MemoryPool<byte> Create(MemoryPoolOptions? options = null) => new RecentBlocksPool(kestrels.Create(options));
    }

    /// <summary>A thread's stack of blocks. When the thread ends, they are garbage.</summary>
    private sealed class Kept
    {
        private Block? _top;
        private int _count;

        public Block? TryTake(int bytes)
        {
            if (_top is not { } block || block.Memory.Length < bytes)
                return null;

            (_top, block.Below, block.IsReturned) = (block.Below, null, false);
            _count--;
            return block;
        }

        public bool TryAdd(Block block)
        {
            if (_count == KeptMax)
                return false;

            (block.Below, _top) = (_top, block);
            _count++;
            return true;
        }
    }

    private sealed class Block(IMemoryOwner<byte> owner) : IMemoryOwner<byte>
    {
        public Memory<byte> Memory { get; } = owner.Memory;

        public Block? Below { get; set; }

        public bool IsReturned { get; set; }

        public void Dispose()
        {
            // This catches a second return only until the block is rented again.
            if (IsReturned)
                return;

            IsReturned = true;
#if DEBUG
            // Overwrite the block, so that tests notice code that reads it after its return.
            Memory.Span.Fill(0xDD);
#endif
            if (!(s_kept ??= new Kept()).TryAdd(this))
                owner.Dispose();
        }
    }
}
