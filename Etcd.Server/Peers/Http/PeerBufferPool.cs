using System.Buffers;
using Microsoft.AspNetCore.Connections;

namespace Etcd.Server.Peers.Http;

/// <summary>
/// The buffers of the peer server's connections. Kestrel receives into one buffer at a time, and with its own 4 KiB buffers a snapshot
/// transfer is limited by the CPU.
/// </summary>
internal sealed class PeerBufferPool(int bufferBytes) : MemoryPool<byte>, IMemoryPoolFactory<byte>
{
    /// <inheritdoc/>
    public override int MaxBufferSize { get; } = Math.Min(64 * 1024, bufferBytes);

    /// <inheritdoc/>
    public override IMemoryOwner<byte> Rent(int minBufferSize = -1) => Shared.Rent(Math.Max(minBufferSize, MaxBufferSize));

    /// <inheritdoc/>
    public MemoryPool<byte> Create(MemoryPoolOptions? options = null) => this;

    /// <inheritdoc/>
    protected override void Dispose(bool disposing)
    {
    }
}
