using System.Net;
using System.Text;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Server.Tests.Api;

/// <summary>
/// Goal: long requests count from their first bytes to the end of their calls, and are refused while others have the room; short ones never are.
/// Method: a whole member, and requests that do not end.
/// </summary>
public sealed class RequestBudgetTests : IAsyncLifetime
{
    private const string Refusal = "etcdserver: too many requests";

    private static readonly PutRequest Long = new() { Key = ByteString.CopyFromUtf8("long"), Value = ByteString.CopyFrom(new byte[500_000]) };

    private ApiHost _host = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private KV.KVClient Kv => new(_host.Channel);

    public async ValueTask InitializeAsync() => _host = await ApiHost.StartAsync();

    public ValueTask DisposeAsync() => _host.DisposeAsync();

    [Theory]
    [InlineData(1)]
    [InlineData(0)]
    public async Task A_request_takes_its_room_until_it_ends_or_its_client_goes(int missing)
    {
        byte[] message = Long.ToByteArray();
        using (var gone = CancellationTokenSource.CreateLinkedTokenSource(Cancel))
        {
            Task<HttpResponseMessage> call = _host.BeginAsync("/etcdserverpb.KV/Put", message, missing, gone.Token);
            await ApiHost.UntilAsync("most of the request", () => _host.Api.Requests.Taken >= message.Length - missing);
            await gone.CancelAsync();
            await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call);
        }

        await UntilFreeAsync();
        await Kv.PutAsync(Long, cancellationToken: Cancel);
        await UntilFreeAsync();
    }

    [Fact]
    public async Task While_others_have_the_room_only_short_requests_are_served()
    {
        const long Others = long.MaxValue / 2;
        Assert.True(_host.Api.Requests.TryGrow(0, Others));
        for (int i = 0; i < 3; i++)
        {
            RpcException refused = await Assert.ThrowsAsync<RpcException>(() => Kv.PutAsync(Long, cancellationToken: Cancel).ResponseAsync);
            Assert.Equal(Refusal, refused.Status.Detail);
            await Kv.PutAsync(new PutRequest { Key = ByteString.CopyFromUtf8("short") }, cancellationToken: Cancel);
        }

        using (HttpResponseMessage refused = await PutJsonAsync())
        {
            Assert.False(refused.IsSuccessStatusCode);
            Assert.Contains(Refusal, await refused.Content.ReadAsStringAsync(Cancel), StringComparison.Ordinal);
        }

        _host.Api.Requests.GiveBack(Others);
        await Kv.PutAsync(Long, cancellationToken: Cancel);
        using HttpResponseMessage served = await PutJsonAsync();
        Assert.Equal(HttpStatusCode.OK, served.StatusCode);
        await UntilFreeAsync();
    }

    /// <summary>A client that has lost its connection creates all its watches again, at once.</summary>
    [Fact]
    public async Task Many_short_requests_are_no_long_one()
    {
        const int Watches = 5000;
        var create = new WatchRequest { CreateRequest = new WatchCreateRequest { Key = ByteString.CopyFrom(new byte[100]) } };
        const long Others = long.MaxValue / 2;
        Assert.True(_host.Api.Requests.TryGrow(0, Others));
        using HttpResponseMessage call = await _host.CallAsync("/etcdserverpb.Watch/Watch", [.. Enumerable.Repeat(create.ToByteArray(), Watches)]);
        await using Stream responses = await call.Content.ReadAsStreamAsync(Cancel);
        for (int i = 0; i < Watches; i++)
            Assert.True(WatchResponse.Parser.ParseFrom(await ApiHost.ReadAsync(responses)).Created);

        _host.Api.Requests.GiveBack(Others);
        Assert.Equal(0, _host.Api.Requests.Taken);
    }

    [Theory]
    [InlineData(1, 400_000, true)]
    [InlineData(1000, 400, false)]
    public async Task A_JSON_request_counts_until_its_call_ends_if_it_is_long(int watches, int keyCharacters, bool isLong)
    {
        string create = $$$"""{"create_request":{"key":"{{{new string('A', keyCharacters)}}}"}}""";
        using var request = new HttpRequestMessage(HttpMethod.Post, "/v3/watch");
        request.Content = new StringContent(string.Concat(Enumerable.Repeat(create, watches)));
        using (HttpResponseMessage call = await _host.Http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Cancel))
        {
            using var responses = new StreamReader(await call.Content.ReadAsStreamAsync(Cancel));
            for (int i = 0; i < watches; i++)
                Assert.Contains("\"created\":true", await responses.ReadLineAsync(Cancel), StringComparison.Ordinal);

            Assert.InRange(_host.Api.Requests.Taken, isLong ? create.Length : 0, isLong ? 4 * create.Length : 0);
        }

        await UntilFreeAsync();
    }

    private Task<HttpResponseMessage> PutJsonAsync() =>
        _host.Http.PostAsync("/v3/kv/put", new StringContent(JsonFormatter.Default.Format(Long), Encoding.UTF8, "application/json"), Cancel);

    private Task UntilFreeAsync() => ApiHost.UntilAsync("the memory of the requests to be free", () => _host.Api.Requests.Taken == 0);
}
