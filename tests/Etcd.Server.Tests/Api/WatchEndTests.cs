using System.IO.Pipelines;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Api.Watch;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Server.Tests.Api;

/// <summary>Goal: a call that is over leaves nothing behind, however badly its client behaves, and a client that reads late still hears why.</summary>
public sealed class WatchEndTests
{
    private const int LargeWindowBytes = 0x7fff_ffff;

    /// <summary>
    /// The client reads nothing, not even from its socket, whether HTTP/2's flow control or TCP's is what holds the server up; then it resets the
    /// stream, or the member stops.
    /// </summary>
    [Theory]
    [InlineData(true, true)]
    [InlineData(true, false)]
    [InlineData(false, true)]
    [InlineData(false, false)]
    [Trait("Category", "CI")]
    public async Task A_stream_ends_though_its_client_does_not_read(bool isReset, bool isWindowLarge)
    {
        await using ApiHost host = await ApiHost.StartAsync();
        using RawClient client = await WatchSlowlyAsync(host, isWindowLarge ? LargeWindowBytes : null);

        if (isReset)
        {
            await client.SendAsync(RawClient.Reset, 0, 1, [0, 0, 0, 8]);
        }
        else
        {
            host.BeginStop();
        }

        await UntilAsync(() => host.Member.Watches.Metrics.Streams == 0, "the stream's end");
    }

    [Fact]
    public async Task A_client_that_reads_late_hears_why_its_stream_has_ended()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        // More than the client's window, but short enough to be written whole. A stream that ends within a message is reset instead.
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFrom(new byte[100_000]) };
        await new KV.KVClient(host.Channel).PutAsync(put, cancellationToken: TestContext.Current.CancellationToken);
        using RawClient client = await RawClient.ConnectAsync(host);
        await client.CallAsync(1, "/etcdserverpb.Watch/Watch", new WatchRequest { CreateRequest = new() { Key = put.Key, StartRevision = 1 } });
        await UntilAsync(async () => await client.ReceiveAsync() is { Type: RawClient.Data, Payload.Length: > 1000 }, "the start of the event");
        host.BeginStop();
        await UntilAsync(() => host.Member.Watches.Metrics.Streams == 0, "the stream's end");

        await client.WidenAsync(0, LargeWindowBytes - ushort.MaxValue);
        await client.WidenAsync(1, LargeWindowBytes - ushort.MaxValue);

        (_, string trailers) = await client.ReceiveEndAsync(1);
        Assert.Contains("etcdserver: server stopped", trailers, StringComparison.Ordinal);
    }

    /// <summary>Once a call has ended, the connection gives the buffers of its requests to other calls.</summary>
    [Fact]
    public async Task A_call_does_not_end_while_one_of_its_requests_is_being_read()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        using var reset = new CancellationTokenSource();
        var requests = new HeldRequest();
        Task call = new WatchService(host.Api).Watch(requests, new Pipe().Writer, new FakeCallContext(reset.Token));
        Assert.Equal(1, host.Member.Watches.Metrics.Streams);

        await reset.CancelAsync();
        await UntilAsync(() => host.Member.Watches.Metrics.Streams == 0, "the stream's end");
        Assert.False(call.IsCompleted);

        requests.Read.SetResult(true);
        RpcException end = await Assert.ThrowsAnyAsync<RpcException>(() => call.WaitAsync(Patience, TestContext.Current.CancellationToken));
        Assert.Equal(StatusCode.Cancelled, end.StatusCode);
    }

    [Fact]
    public async Task Half_a_request_does_not_hold_up_the_end()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        using RawClient client = await RawClient.ConnectAsync(host);
        byte[] create = ApiHost.Frame(new WatchRequest { CreateRequest = new WatchCreateRequest() }.ToByteArray());
        await client.SendAsync(RawClient.Headers, RawClient.EndHeaders, 1, RawClient.Call("/etcdserverpb.Watch/Watch"));
        await client.SendAsync(RawClient.Data, 0, 1, [.. create, .. create[..^1]]);
        await UntilAsync(async () => (await client.ReceiveAsync()).Type == RawClient.Data, "the answer to the whole one");

        host.BeginStop();

        Assert.Contains("etcdserver: server stopped", (await client.ReceiveEndAsync(1)).Trailers, StringComparison.Ordinal);
    }

    [Fact]
    public async Task A_reset_that_the_reader_sees_first_is_not_counted_as_a_failure()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        var requests = new HeldRequest();
        requests.Read.SetException(new IOException("The client reset the request stream."));

        await Assert.ThrowsAsync<IOException>(() => new WatchService(host.Api).Watch(requests, new Pipe().Writer, new FakeCallContext(CancellationToken.None)));

        Assert.Empty(host.Api.Metrics.Grpc.StreamFailures);
    }

    /// <summary>A client that watches a key from its first revision on, which is more than it takes.</summary>
    private static async Task<RawClient> WatchSlowlyAsync(ApiHost host, int? windowBytes)
    {
        var kv = new KV.KVClient(host.Channel);
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFrom(new byte[1024 * 1024]) };
        for (int i = 0; i < 12; i++)
            await kv.PutAsync(put, cancellationToken: TestContext.Current.CancellationToken);

        RawClient client = await RawClient.ConnectAsync(host, windowBytes);
        await client.CallAsync(
            1,
            "/etcdserverpb.Watch/Watch",
            new WatchRequest { CreateRequest = new WatchCreateRequest { Key = put.Key, StartRevision = 1 } });
        await UntilAsync(() => host.Member.Watches.Metrics.SlowWatchers == 1, "a slow watcher");
        return client;
    }

    /// <summary>A request whose bytes have arrived, so that cancelling no longer stops its reading.</summary>
    private sealed class HeldRequest : IAsyncStreamReader<WatchRequest>
    {
        public TaskCompletionSource<bool> Read { get; } = new();

        public WatchRequest Current { get; } = new() { CreateRequest = new WatchCreateRequest() };

        public Task<bool> MoveNext(CancellationToken cancellationToken) =>
            cancellationToken.IsCancellationRequested ? Task.FromCanceled<bool>(cancellationToken) : Read.Task;
    }
}
