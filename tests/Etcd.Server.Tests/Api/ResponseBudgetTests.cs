using System.Net;
using System.Text;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Tests.Api;

/// <summary>
/// Goal: what finds no room in memory is refused before anything has changed, small requests are served all the same, and what calls have taken is
/// given back however they end. Method: a whole member whose room others have.
/// </summary>
public sealed class ResponseBudgetTests : IAsyncLifetime
{
    private const int Keys = 40;
    private const int ValueBytes = 50_000;
    private const string Refusal = "etcdserver: too many requests";

    private static readonly ByteString Everything = ByteString.CopyFrom(0);

    private ApiHost _host = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private long Taken => _host.Api.Answers.Taken + _host.Api.Messages.Taken + _host.Api.Texts.Taken;

    private KV.KVClient Kv => new(_host.Channel);

    public async ValueTask InitializeAsync()
    {
        _host = await ApiHost.StartAsync();
        for (int i = 0; i < Keys; i++)
        {
            await Kv.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8($"k{i:d2}"), Value = ByteString.CopyFrom(new byte[ValueBytes]) }, cancellationToken: Cancel);
        }
    }

    public ValueTask DisposeAsync() => _host.DisposeAsync();

    [Fact]
    public async Task A_write_whose_answer_has_no_room_changes_nothing()
    {
        var delete = new DeleteRangeRequest { Key = Everything, RangeEnd = Everything, PrevKv = true };
        var read = new RequestOp { RequestRange = new RangeRequest { Key = Everything, RangeEnd = Everything } };
        var put = new RequestOp { RequestPut = new PutRequest { Key = ByteString.CopyFromUtf8("new"), PrevKv = true } };
        using (TakeAll())
        {
            Assert.Equal(Refusal, await RefusalAsync(Kv.DeleteRangeAsync(delete, cancellationToken: Cancel)));
            Assert.Equal(Refusal, await RefusalAsync(Kv.TxnAsync(new TxnRequest { Success = { read, put } }, cancellationToken: Cancel)));
            Assert.Equal(Keys, (await Kv.RangeAsync(new RangeRequest { Key = Everything, RangeEnd = Everything, CountOnly = true }, cancellationToken: Cancel)).Count);

            // Small ones are served.
            await Kv.TxnAsync(new TxnRequest { Success = { put } }, cancellationToken: Cancel);
            Assert.Equal(1, (await Kv.DeleteRangeAsync(new DeleteRangeRequest { Key = put.RequestPut.Key, PrevKv = true }, cancellationToken: Cancel)).Deleted);
        }

        Assert.Equal(Keys, (await Kv.TxnAsync(new TxnRequest { Success = { read, put } }, cancellationToken: Cancel)).Responses[0].ResponseRange.Count);
        Assert.Equal(Keys + 1, (await Kv.DeleteRangeAsync(delete, cancellationToken: Cancel)).PrevKvs.Count);
        await UntilFreeAsync();
    }

    [Fact]
    public async Task A_range_stream_has_smaller_pieces_while_there_is_little_room()
    {
        using (TakeAll())
        {
            List<RangeResponse> pieces = await StreamAsync();
            Assert.Equal(Keys, pieces.Sum(p => p.Kvs.Count));
            Assert.Equal(Keys, pieces[^1].Count);
            Assert.All(pieces, p => Assert.Single(p.Kvs));
        }

        // The server may hold the last piece a moment longer than its client waits for it.
        await ApiHost.UntilAsync("larger pieces", async () => (await StreamAsync()).Select(p => p.Kvs.Count).SequenceEqual([10, 20, 10]));
        await UntilFreeAsync();
    }

    [Theory]
    [InlineData("/etcdserverpb.KV/RangeStream")]
    [InlineData("/etcdserverpb.KV/Txn")]
    public async Task Who_goes_away_gives_it_back(string method)
    {
        var range = new RangeRequest { Key = Everything, RangeEnd = Everything };
        var write = new RequestOp { RequestPut = new PutRequest { Key = ByteString.CopyFromUtf8("new") } };
        IMessage request = method.EndsWith("Txn", StringComparison.Ordinal)
            ? new TxnRequest { Success = { new RequestOp { RequestRange = range }, write } }
            : range;
        using (await _host.CallAsync(method, request.ToByteArray()))
        {
            await ApiHost.UntilAsync("the answer", () => Taken > 0);
        }

        await UntilFreeAsync();
    }

    [Fact]
    public async Task The_gateway_refuses_a_long_answer_and_not_a_small_one()
    {
        const string All = """{"key":"AA==","range_end":"AA=="}""";
        using (_host.Api.Texts.Take(_host.Api.Options.AnswerBytesMax, new DefaultHttpContext()))
        {
            using HttpResponseMessage refused = await PostAsync("/v3/kv/range", All);
            Assert.False(refused.IsSuccessStatusCode);
            Assert.Contains(Refusal, await refused.Content.ReadAsStringAsync(Cancel), StringComparison.Ordinal);
            using HttpResponseMessage small = await PostAsync("/v3/kv/range", """{"key":"azAw"}""");
            Assert.Equal(HttpStatusCode.OK, small.StatusCode);
        }

        using HttpResponseMessage answer = await PostAsync("/v3/kv/range", All);
        Assert.Equal(HttpStatusCode.OK, answer.StatusCode);
        await UntilFreeAsync();
    }

    private static async Task<string> RefusalAsync<T>(AsyncUnaryCall<T> call) =>
        (await Assert.ThrowsAsync<RpcException>(() => call.ResponseAsync)).Status.Detail;

    private async Task<List<RangeResponse>> StreamAsync()
    {
        List<RangeResponse> pieces = [];
        using AsyncServerStreamingCall<RangeStreamResponse> call =
            Kv.RangeStream(new RangeRequest { Key = Everything, RangeEnd = Everything }, cancellationToken: Cancel);
        await foreach (RangeStreamResponse piece in call.ResponseStream.ReadAllAsync(Cancel))
        {
            pieces.Add(piece.RangeResponse);
        }

        return pieces;
    }

    private Task<HttpResponseMessage> PostAsync(string path, string json) =>
        _host.Http.PostAsync(path, new StringContent(json, Encoding.UTF8, "application/json"), Cancel);

    private Task UntilFreeAsync() => ApiHost.UntilAsync("the memory of the answers to be free", () => Taken == 0);

    /// <summary>Takes all the room there is, and one byte, until it is disposed.</summary>
    private Taking TakeAll() => new(_host.Api.Answers, _host.Api.Options.AnswerBytesMax + 1);

    private sealed class Taking : IDisposable
    {
        private readonly Server.Api.Calls.ResponseBudget _room;
        private readonly long _bytes;

        public Taking(Server.Api.Calls.ResponseBudget room, long bytes)
        {
            (_room, _bytes) = (room, bytes);
            room.Add(bytes);
        }

        public void Dispose() => _room.Add(-_bytes);
    }
}
