using System.Net;
using System.Text;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Network;
using Etcd.TestKit.Processes;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace Etcd.Stress.Tests.Exhaustion;

/// <summary>
/// Goal: clients that do not take their answers, or do not end their requests, neither end the member nor keep it from serving others. Method: a
/// server with 512 MiB of memory, and calls that would take a multiple of that. The slow ones reach the same bounds in other ways.
/// </summary>
public sealed class StalledClientMemoryTests : IAsyncLifetime
{
    private const int ValueBytes = 100_000;
    private const int Values = 70;

    private static readonly RangeRequest All = new() { Key = ByteString.CopyFromUtf8("a"), RangeEnd = ByteString.CopyFromUtf8("b") };

    private readonly ServerProcess _server = ServerProcess.Create(ServerProgram.Ours, "--unsafe-no-fsync");
    private GrpcChannel _channel = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private static CallOptions Options => new(deadline: DateTime.UtcNow + Patience, cancellationToken: Token);

    public async ValueTask InitializeAsync()
    {
        _server.Environment = HeapLimit.Variables(512);
        await _server.StartAsync(Token);
        await HeapLimit.RequireAsync(_server.ClientUrl, 512);
        _channel = GrpcChannel.ForAddress(_server.ClientUrl, new GrpcChannelOptions { MaxReceiveMessageSize = null });
        var value = ByteString.CopyFrom(new byte[ValueBytes]);
        for (int i = 0; i < Values; i++)
            await new KV.KVClient(_channel).PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8($"a{i}"), Value = value }, cancellationToken: Token);

        var longest = new PutRequest { Key = ByteString.CopyFromUtf8("longest"), Value = ByteString.CopyFrom(new byte[1_400_000]) };
        await new KV.KVClient(_channel).PutAsync(longest, cancellationToken: Token);
    }

    public async ValueTask DisposeAsync()
    {
        _channel?.Dispose();
        await _server.DisposeAsync();
    }

    [Fact]
    public Task Unread_large_responses_do_not_exhaust_memory() => WhileAsync(200, () => Call("KV/Range", All));

    [Fact]
    [Trait("Category", "Slow")]
    public Task Unread_transaction_responses_do_not_exhaust_memory() =>
        WhileAsync(200, () => Call("KV/Txn", new TxnRequest { Success = { new RequestOp { RequestRange = All } } }));

    [Fact]
    [Trait("Category", "Slow")]
    public Task Unread_write_transaction_responses_do_not_exhaust_memory()
    {
        var put = new RequestOp { RequestPut = new PutRequest { Key = ByteString.CopyFromUtf8("small"), PrevKv = true } };
        return WhileAsync(200, () => Call("KV/Txn", new TxnRequest { Success = { new RequestOp { RequestRange = All }, put } }));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public Task Unread_previous_values_do_not_exhaust_memory() =>
        WhileAsync(400, () => Call("KV/Put", new PutRequest { Key = ByteString.CopyFromUtf8("longest"), IgnoreValue = true, PrevKv = true }));

    [Fact]
    public Task Unread_range_chunks_do_not_exhaust_memory() => WhileAsync(800, () => Call("KV/RangeStream", All));

    [Theory]
    [InlineData(null)]
    [InlineData("1H", Traits = ["Category", "Slow"])]
    public Task Unread_historical_watches_do_not_exhaust_memory(string? timeout)
    {
        var create = new WatchRequest { CreateRequest = new WatchCreateRequest { Key = All.Key, RangeEnd = All.RangeEnd, StartRevision = 1 } };
        return WhileAsync(800, () => Call("Watch/Watch", new EndlessContent(Frame(create)), timeout));
    }

    [Theory]
    [InlineData("KV/Put", 1)]
    [InlineData("KV/Put", 0, Traits = ["Category", "Slow"])]
    [InlineData("Watch/Watch", 1, Traits = ["Category", "Slow"])]
    public Task Unfinished_large_requests_do_not_exhaust_memory(string method, int missing)
    {
        var most = ByteString.CopyFrom(new byte[1_400_000]);
        IMessage request = method.StartsWith("KV", StringComparison.Ordinal)
            ? new PutRequest { Key = All.Key, Value = most }
            : new WatchRequest { CreateRequest = new WatchCreateRequest { Key = most } };
        byte[] frame = Frame(request);
        return WhileAsync(800, () => Call(method, new EndlessContent(frame.AsMemory(..^missing))));
    }

    [Fact]
    [Trait("Category", "Slow")]
    public Task Unread_gateway_responses_do_not_exhaust_memory() => WhileAsync(200, () => Json("kv/range", new StringContent(Text(All))));

    [Fact]
    [Trait("Category", "Slow")]
    public Task Unread_gateway_streams_do_not_exhaust_memory()
    {
        var create = new WatchRequest { CreateRequest = new WatchCreateRequest { Key = All.Key, RangeEnd = All.RangeEnd, StartRevision = 1 } };
        return WhileAsync(800, () => Json("watch", new EndlessContent(Encoding.UTF8.GetBytes(Text(create)))));
    }

    [Fact]
    public Task Unfinished_gateway_request_bodies_do_not_exhaust_memory()
    {
        byte[] most = Encoding.UTF8.GetBytes(Text(new PutRequest { Key = All.Key, Value = ByteString.CopyFrom(new byte[2_800_000]) }))[..^1];
        return WhileAsync(400, () =>
        {
            HttpRequestMessage put = Json("kv/put", new EndlessContent(most));
            put.Version = HttpVersion.Version11;
            return put;
        });
    }

    private static string Text(IMessage message) => JsonFormatter.Default.Format(message);

    private static byte[] Frame(IMessage message)
    {
        byte[] bytes = message.ToByteArray();
        return [0, (byte)(bytes.Length >> 24), (byte)(bytes.Length >> 16), (byte)(bytes.Length >> 8), (byte)bytes.Length, .. bytes];
    }

    private HttpRequestMessage Call(string method, IMessage request) => Call(method, new ByteArrayContent(Frame(request)));

    private HttpRequestMessage Call(string method, HttpContent request, string? timeout = null)
    {
        HttpRequestMessage call = Post($"etcdserverpb.{method}", "application/grpc", request);
        call.Headers.Add("te", "trailers");
        if (timeout is not null)
            call.Headers.Add("grpc-timeout", timeout);

        return call;
    }

    private HttpRequestMessage Json(string path, HttpContent request) => Post($"v3/{path}", "application/json", request);

    private HttpRequestMessage Post(string path, string type, HttpContent request)
    {
        request.Headers.ContentType = new(type);
        return new HttpRequestMessage(HttpMethod.Post, $"{_server.ClientUrl}/{path}")
        {
            // Its windows keep on the server what nobody reads.
            Version = HttpVersion.Version20,
            VersionPolicy = HttpVersionPolicy.RequestVersionExact,
            Content = request,
        };
    }

    /// <summary>Begins calls, and uses the member as others do, meanwhile and afterwards.</summary>
    private async Task WhileAsync(int calls, Func<HttpRequestMessage> call)
    {
        using (var http = new HttpClient(new SocketsHttpHandler { InitialHttp2StreamWindowSize = ushort.MaxValue }) { Timeout = Timeout.InfiniteTimeSpan })
        {
            List<Task<HttpResponseMessage>> begun = [];
            while (begun.Count < calls)
            {
                begun.Add(http.SendAsync(call(), HttpCompletionOption.ResponseHeadersRead, Token));
                if (await Record.ExceptionAsync(() => UseAsync(begun.Count)) is { } failure)
                    Assert.Fail($"{failure}\n{string.Join('\n', _server.Process.Lines.TakeLast(15))}");
            }
        }

        await UseAsync(0);
        await _server.Process.WaitUntilAsync("room for long answers and requests", IsRoomyAsync, Token);
    }

    private async ValueTask<bool> IsRoomyAsync()
    {
        try
        {
            var kv = new KV.KVClient(_channel);
            await kv.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("long"), Value = ByteString.CopyFrom(new byte[1_400_000]) }, Options);
            RangeResponse all = await kv.RangeAsync(All, Options);
            Assert.Equal(Values, all.Count);
            Assert.All(all.Kvs, static kv => Assert.Equal(ValueBytes, kv.Value.Length));
            return true;
        }
        catch (RpcException e) when (e.Status.Detail == "etcdserver: too many requests")
        {
            return false;
        }
    }

    private async Task UseAsync(int number)
    {
        var kv = new KV.KVClient(_channel);
        var key = ByteString.CopyFromUtf8("other");
        await kv.PutAsync(new PutRequest { Key = key, Value = ByteString.CopyFromUtf8($"{number}") }, Options);
        Assert.Equal($"{number}", (await kv.RangeAsync(new RangeRequest { Key = key }, Options)).Kvs[0].Value.ToStringUtf8());
    }
}
