using System.Buffers;
using System.Buffers.Binary;
using System.IO.Pipelines;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Api.Calls;
using Etcd.Server.Api.Gateway;
using Etcd.TestKit;
using Google.Protobuf;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Logging.Testing;

namespace Etcd.Server.Tests.Api;

/// <summary>
/// Goal: a call that ends while its response is written harms no other call, is no error of the member, and never ends normally within a message.
/// Method: a response on a pipe whose memory is watched; and a whole member, with long responses and short deadlines.
/// </summary>
public sealed class DeadlineResponseTests
{
    private const string Range = "/etcdserverpb.KV/Range";
    private const int Http2RefusedStream = 7;
    private const int Http2Cancel = 8;

    // gRPC's event for the race that DeadlineResponse leaves open.
    private const string StatusTooLate = "DeadlineCancellationError";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Writes_after_the_deadline_do_not_touch_reclaimed_connection_memory()
    {
        using var memory = new OneBlock();
        using var aborted = new CancellationTokenSource();
        var connection = new Pipe(new PipeOptions(memory, minimumSegmentSize: OneBlock.Bytes));
        var http = new DefaultHttpContext();
        http.Features.Set<IHttpResponseBodyFeature>(new InnerResponse(connection.Writer, aborted));
        http.Request.Headers.GrpcTimeout = "1m";
        ResponseBody.Install(http, memory: null, windowBytes: 0);
        PipeWriter body = http.Response.BodyWriter;
        await body.WriteAsync("early"u8.ToArray(), Cancel);
        Memory<byte> held = body.GetMemory();

        await http.Response.CompleteAsync();
        Assert.Equal("early"u8.ToArray(), (await connection.Reader.ReadAsync(Cancel)).Buffer.ToArray());
        await connection.Reader.CompleteAsync();
        Assert.True(memory.IsBack);
        "late"u8.CopyTo(held.Span);

        Assert.Equal(-1, memory.Block.AsSpan().IndexOf("late"u8));
        body.Advance(4);
        Assert.True(CallErrors.IsConnectionError(await Assert.ThrowsAsync<IOException>(async () => await body.FlushAsync(Cancel))));
    }

    [Theory]
    [InlineData(Range, 6000)]
    [InlineData(Range, 10_000)] // Too long for memory, so sent in pieces.
    [InlineData("/etcdserverpb.KV/RangeStream", 6000)]
    [Trait("Category", "CI")]
    public async Task A_client_gets_the_beginning_of_its_response_and_no_error_is_logged(string method, int count)
    {
        var log = new FakeLogCollector();
        using ILoggerFactory logs = log.Factory;
        await using ApiHost host = await ApiHost.StartAsync(serverLog: logs);
        var kv = new KV.KVClient(host.Channel);
        var random = new Random(1);
        byte[] value = new byte[1000];
        foreach (int[] keys in Enumerable.Range(0, count).Chunk(100))
        {
            var puts = new TxnRequest();
            foreach (int key in keys)
            {
                random.NextBytes(value);
                puts.Success.Add(new RequestOp { RequestPut = new PutRequest { Key = ByteString.CopyFromUtf8($"a{key}"), Value = ByteString.CopyFrom(value) } });
            }

            await kv.TxnAsync(puts, cancellationToken: Cancel);
        }

        byte[] range = new RangeRequest { Key = ByteString.CopyFromUtf8("a"), RangeEnd = ByteString.CopyFromUtf8("b") }.ToByteArray();
        Assert.True((await ReadAsync(host, method, "1H", range)).Length > count * value.Length);
        byte[] whole = await ReadAsync(host, method, null, range);

        // Several at a time keep the pool's threads awake, which then run the deadlines in time. Not every run has one within a response.
        await Parallel.ForAsync(0, 64, new ParallelOptions { MaxDegreeOfParallelism = 4, CancellationToken = Cancel }, async (call, _) =>
        {
            byte[] got = await ReadAsync(host, method, $"{1 + (call % 8)}m", range);
            // The pieces of a stream depend on the memory that is free.
            Assert.True(method != Range || whole.AsSpan().StartsWith(got));
        });

        Assert.DoesNotContain(log.GetSnapshot(), record => record.Level >= LogLevel.Error && record.Id.Name != StatusTooLate);
    }

    [Fact]
    public async Task A_watch_that_ends_within_an_event_is_reset_so_that_its_client_resumes()
    {
        await using ApiHost host = await ApiHost.StartAsync();
        var kv = new KV.KVClient(host.Channel);
        var all = new DeleteRangeRequest { Key = ByteString.CopyFromUtf8("a"), RangeEnd = ByteString.CopyFromUtf8("b") };
        for (int key = 0; key < 24; key++)
        {
            var put = new PutRequest { Key = ByteString.CopyFromUtf8($"a{key}"), Value = ByteString.CopyFrom(new byte[1 << 20]) };
            await kv.PutAsync(put, cancellationToken: Cancel);
        }

        var watch = new WatchRequest { CreateRequest = new() { Key = all.Key, RangeEnd = all.RangeEnd, PrevKv = true } };
        using HttpResponseMessage response = await host.CallAsync("/etcdserverpb.Watch/Watch", watch.ToByteArray());
        Stream body = await response.Content.ReadAsStreamAsync(Cancel);
        await ApiHost.ReadAsync(body);

        // One message that exceeds the largest HTTP/2 window of HttpClient.
        await kv.DeleteRangeAsync(all, cancellationToken: Cancel);
        await body.ReadExactlyAsync(new byte[100], Cancel);
        host.BeginStop();

        Exception reset = await Assert.ThrowsAnyAsync<IOException>(() => body.CopyToAsync(Stream.Null, Cancel));
        Assert.Equal(Http2RefusedStream, Assert.IsType<HttpProtocolException>(reset.GetBaseException()).ErrorCode);
    }

    /// <summary>Reads what comes until the end, or until gRPC resets the stream, as it does after a deadline.</summary>
    private static async Task<byte[]> ReadAsync(ApiHost host, string method, string? timeout, byte[] request)
    {
        using var got = new MemoryStream();
        try
        {
            using HttpResponseMessage answer = await host.CallAsync(method, timeout, request);
            await answer.Content.CopyToAsync(got, Cancel);
            int end = 0;
            while (end < got.Length)
                end += 5 + BinaryPrimitives.ReadInt32BigEndian(got.GetBuffer().AsSpan(end + 1));

            Assert.Equal(got.Length, end);
        }
        catch (HttpRequestException e) when (e.GetBaseException() is HttpProtocolException { ErrorCode: Http2Cancel })
        {
        }

        return got.ToArray();
    }

    private sealed class OneBlock : MemoryPool<byte>, IMemoryOwner<byte>
    {
        public const int Bytes = 4096;

        public byte[] Block { get; } = new byte[Bytes];

        public bool IsBack { get; private set; }

        public Memory<byte> Memory => Block;

        public override int MaxBufferSize => Bytes;

        public override IMemoryOwner<byte> Rent(int minBufferSize = -1) => this;

        protected override void Dispose(bool disposing) => IsBack = true;
    }
}
