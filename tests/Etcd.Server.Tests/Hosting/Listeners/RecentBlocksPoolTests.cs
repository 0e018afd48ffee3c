using System.Buffers;
using System.Collections.Concurrent;
using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Hosting.Listeners;
using Etcd.Server.Primitives;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Hosting.Listeners;

/// <summary>Goal: a thread gets its latest blocks back, keeps few, and no block has two users. Method: new threads, which have kept none yet.</summary>
public sealed class RecentBlocksPoolTests
{
    private const int BlockBytes = 4096;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>Also fails if a new version of Kestrel registers its pool in another way.</summary>
    [Fact]
    public async Task The_connections_of_a_server_use_it()
    {
        await using WebApplication server = ClientServer.NewBuilder(NullLoggerFactory.Instance, [EtcdUrl.Parse("http://127.0.0.1:0")], new ServerOptions(), tls: null).Build();
        server.Run(static http => http.Response.WriteAsync(http.Features.GetRequiredFeature<IMemoryPoolFeature>().MemoryPool.GetType().Name));
        await server.StartAsync(Cancel);
        using var client = new HttpClient();

        string pool = await client.GetStringAsync(new Uri(server.Services.GetRequiredService<IBoundEndpoints>().Endpoints[0].ToString()), Cancel);

        Assert.Equal(nameof(RecentBlocksPool), pool);
    }

    [Fact]
    public Task After_a_burst_a_thread_keeps_few_blocks_and_takes_the_latest_first() => OnNewThreadAsync(() =>
    {
        using var inner = new QueuePool();
        using var pool = new RecentBlocksPool(inner);
        List<IMemoryOwner<byte>> burst = [.. Enumerable.Range(0, 1000).Select(_ => pool.Rent())];
        Memory<byte>[] latestFirst = [.. burst.Take(RecentBlocksPool.KeptMax).Select(block => block.Memory).Reverse()];

        burst.ForEach(block => block.Dispose());

        Assert.Equal(burst.Count - RecentBlocksPool.KeptMax, inner.Free.Count);
        Assert.All(latestFirst, memory => Assert.True(memory.Equals(pool.Rent(BlockBytes).Memory)));

        // Now it has room again.
        IMemoryOwner<byte> next = pool.Rent();
        next.Dispose();
        Assert.Same(next, pool.Rent());
    });

    [Fact]
    public Task A_block_that_is_returned_twice_is_handed_out_once() => OnNewThreadAsync(() =>
    {
        using var inner = new QueuePool();
        using var pool = new RecentBlocksPool(inner);
        IMemoryOwner<byte> block = pool.Rent();

        block.Dispose();
        block.Dispose();

        Assert.False(pool.Rent().Memory.Equals(pool.Rent().Memory));
    });

    [Fact]
    public Task A_kept_block_that_is_too_short_is_not_handed_out() => OnNewThreadAsync(() =>
    {
        using var pool = new RecentBlocksPool(MemoryPool<byte>.Shared);
        pool.Rent(BlockBytes).Dispose();

        Assert.True(pool.Rent(BlockBytes + 1).Memory.Length > BlockBytes);
    });

    [Fact]
    public async Task Blocks_that_pass_between_threads_keep_their_bytes()
    {
        using var inner = new QueuePool();
        using var pool = new RecentBlocksPool(inner);
        var inUse = new ConcurrentQueue<(IMemoryOwner<byte> Block, int Mark)>();
        int marks = 0;

        await Task.WhenAll(Enumerable.Range(0, 4).Select(seed => OnNewThreadAsync(() =>
        {
            var random = new Random(seed);
            for (int round = 0; round < 200; round++)
            {
                for (int left = random.Next(2 * RecentBlocksPool.KeptMax); left > 0; left--)
                {
                    (IMemoryOwner<byte> block, int mark) = (pool.Rent(), Interlocked.Increment(ref marks));
                    Assert.True(BitConverter.TryWriteBytes(block.Memory.Span, mark));
                    inUse.Enqueue((block, mark));
                }

                for (int left = random.Next(2 * RecentBlocksPool.KeptMax); left > 0 && inUse.TryDequeue(out (IMemoryOwner<byte> Block, int Mark) used); left--)
                {
                    Assert.Equal(used.Mark, BitConverter.ToInt32(used.Block.Memory.Span));
                    used.Block.Dispose();
                }
            }
        })));
    }

    private static Task OnNewThreadAsync(Action test) => Task.Factory.StartNew(test, Cancel, TaskCreationOptions.LongRunning, TaskScheduler.Default);

    /// <summary>Hands out the block that was unused the longest, as Kestrel's pool does.</summary>
    private sealed class QueuePool : MemoryPool<byte>
    {
        public ConcurrentQueue<IMemoryOwner<byte>> Free { get; } = new();

        public override int MaxBufferSize => BlockBytes;

        public override IMemoryOwner<byte> Rent(int minBufferSize = -1) => Free.TryDequeue(out IMemoryOwner<byte>? block) ? block : new Block(this);

        protected override void Dispose(bool disposing) => Free.Clear();

        private sealed class Block(QueuePool pool) : IMemoryOwner<byte>
        {
            public Memory<byte> Memory { get; } = new byte[BlockBytes];

            public void Dispose() => pool.Free.Enqueue(this);
        }
    }
}
