using Etcd.Client;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.V3Electionpb;
using Etcd.TestKit.Processes;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using WatchCall = Grpc.Core.AsyncDuplexStreamingCall<Etcd.Protocol.Etcdserverpb.WatchRequest, Etcd.Protocol.Etcdserverpb.WatchResponse>;

namespace Etcd.Stress.Tests.Exhaustion;

/// <summary>
/// Goal: many clients of megabyte values cannot exhaust the smallest member. Method: a process with 128 MiB, a nearly full index, more values than
/// memory, and the threads of a large host.
/// </summary>
[Trait("Category", "Slow")]
public sealed class LargeValueTests : IAsyncLifetime
{
    private const int Values = 80;
    private const string TooMany = "etcdserver: too many requests";

    private static readonly ByteString Value = ByteString.CopyFrom(new byte[1_400_000]);

    private readonly ServerProcess _server = ServerProcess.Create(ServerProgram.Ours, "--unsafe-no-fsync", "--memory-limit-bytes=134217728");
    private readonly HttpClient _http = new();
    private GrpcChannel _channel = null!;

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private static CallOptions Options => new(deadline: DateTime.UtcNow + (2 * Patience), cancellationToken: Token);

    private KV.KVClient Kv => new(_channel);

    public async ValueTask InitializeAsync()
    {
        _server.Environment = new Dictionary<string, string> { ["DOTNET_PROCESSOR_COUNT"] = "32" };
        await _server.StartAsync(Token);
        await HeapLimit.RequireAsync(_server.ClientUrl, 96);
        _channel = GrpcChannel.ForAddress(_server.ClientUrl, new GrpcChannelOptions { MaxReceiveMessageSize = null });
        await PutAllAsync();
        foreach (int[] some in Enumerable.Range(0, 36_000).Chunk(100))
            await Kv.TxnAsync(new() { Success = { some.Select(static n => new RequestOp { RequestPut = new() { Key = Filler(n) } }) } }, Options);
    }

    public async ValueTask DisposeAsync()
    {
        _http.Dispose();
        _channel?.Dispose();
        await _server.DisposeAsync();
    }

    [Fact]
    public Task Lists() => FloodAsync(n => Kv.RangeAsync(new() { Key = Key(n), RangeEnd = Key(n + 15) }, Options).ResponseAsync, rounds: 2);

    [Fact]
    public Task Streamed_ranges_stay_within_the_memory_limit() => FloodAsync(async n =>
    {
        using AsyncServerStreamingCall<RangeStreamResponse> call = Kv.RangeStream(new() { Key = Key(n), RangeEnd = Key(n + 2) }, Options);
        Assert.Equal(2, await call.ResponseStream.ReadAllAsync(Token).SelectMany(static chunk => chunk.RangeResponse.Kvs).CountAsync(Token));
    });

    [Fact]
    public Task Sorted_ranges_stay_within_the_memory_limit() => FloodAsync(
        n => Kv.RangeAsync(new() { Key = Key(n), RangeEnd = Key(n + 2), SortTarget = RangeRequest.Types.SortTarget.Value }, Options).ResponseAsync);

    [Fact]
    public Task Keys_only_ranges_stay_within_the_memory_limit() => FloodAsync(_ => Kv.RangeAsync(new() { Key = Filler(0), RangeEnd = Filler(12_000), KeysOnly = true }, Options).ResponseAsync);

    [Fact]
    public Task Transactions() =>
        FloodAsync(n => Kv.TxnAsync(new() { Success = { new RequestOp { RequestRange = new() { Key = Key(n) } } } }, Options).ResponseAsync);

    [Fact]
    public Task Puts_with_previous_values_stay_within_the_memory_limit() => FloodAsync(n => Kv.PutAsync(new() { Key = Key(n), Value = Value, PrevKv = true }, Options).ResponseAsync);

    [Fact]
    public Task JSON_reads_stay_within_the_memory_limit() => FloodAsync(n => PostAsync("range", new RangeRequest { Key = Key(n) }.ToString()));

    [Fact]
    public async Task JSON_puts_stay_within_the_memory_limit()
    {
        string put = new PutRequest { Key = Key(0), Value = Value }.ToString();
        await FloodAsync(_ => PostAsync("put", put), clients: 3, rounds: 60);
        await FloodAsync(_ => PostAsync("put", put));
    }

    [Fact]
    public async Task JSON_with_a_million_tokens_is_refused()
    {
        string json = $"{{\"unknown\":[{string.Join(',', new int[1_900_000])}]}}";
        HttpRequestException error = await Assert.ThrowsAsync<HttpRequestException>(() => PostAsync("put", json));
        Assert.Contains("request is too large", error.Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("\"", "\"", "unexpected token")]
    [InlineData("{\"lease\":\"", "\"}", "invalid value for int64 field lease")]
    [InlineData("{\"value\":\"!", "\"}", "invalid value for bytes field value")]
    [InlineData("{\"value\":t", "}", "'txxx")]
    public async Task An_error_quotes_only_the_start_of_a_huge_JSON_value(string before, string after, string expected)
    {
        HttpRequestException error = await Assert.ThrowsAsync<HttpRequestException>(() => PostAsync("put", before + new string('x', 2_000_000) + after));
        Assert.Contains(expected, error.Message, StringComparison.Ordinal);
        Assert.InRange(error.Message.Length, 0, 10_000);
    }

    [Fact]
    public Task JSON_puts_in_the_URL_alphabet_stay_within_the_memory_limit()
    {
        string put = $$"""{"key":"{{Key(0).ToBase64()}}","value":"{{string.Concat(Enumerable.Repeat("-_", 900_000))}}AB"}""";
        return FloodAsync(_ => PostAsync("put", put));
    }

    [Fact]
    public async Task A_name_that_is_too_long_to_store_is_not_looked_up()
    {
        // With 128 MiB, such a request may have 68 KiB.
        var users = new Auth.AuthClient(_channel);
        RpcException missing = await Assert.ThrowsAsync<RpcException>(() => users.UserDeleteAsync(new() { Name = new('x', 60_000) }, Options).ResponseAsync);
        RpcException refused = await Assert.ThrowsAsync<RpcException>(() => users.UserDeleteAsync(new() { Name = new('x', 80_000) }, Options).ResponseAsync);
        Assert.Equal(("etcdserver: user name not found", "etcdserver: request is too large"), (missing.Status.Detail, refused.Status.Detail));
    }

    [Fact]
    public async Task A_JSON_watch_gets_a_value_and_its_predecessor()
    {
        long revision = (await Kv.PutAsync(new() { Key = Key(0), Value = Value }, Options)).Header.Revision;
        var create = new WatchRequest { CreateRequest = new() { Key = Key(0), PrevKv = true, StartRevision = revision } };
        using var request = new HttpRequestMessage(HttpMethod.Post, $"{_server.ClientUrl}/v3/watch") { Content = new StringContent(create.ToString()) };
        using HttpResponseMessage response = await _http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, Token);
        using var lines = new StreamReader(await response.Content.ReadAsStreamAsync(Token));
        Assert.Contains("created", await lines.ReadLineAsync(Token), StringComparison.Ordinal);
        Assert.Contains("prev_kv", await lines.ReadLineAsync(Token), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Election_leader_queries_stay_within_the_memory_limit()
    {
        var elections = new Election.ElectionClient(_channel);
        await elections.CampaignAsync(new() { Name = Key(0), Value = Value }, Options);
        await FloodAsync(_ => elections.LeaderAsync(new() { Name = Key(0) }, Options).ResponseAsync);
        await Task.WhenAll(Enumerable.Range(0, 64).Select(async _ =>
        {
            using AsyncServerStreamingCall<LeaderResponse> call = elections.Observe(new() { Name = Key(0) }, Options);
            Assert.True(await call.ResponseStream.MoveNext(Token));
        }));
        RequireNoExhaustion();
    }

    [Fact]
    public async Task SDK_puts_stay_within_the_memory_limit()
    {
        await using var client = new EtcdClient(_server.ClientUrl);
        await FloodAsync(_ => client.Kv.PutAsync("key", Value.Memory, cancellationToken: Token).AsTask(), clients: 2, rounds: 100);
    }

    [Fact]
    public async Task Watchers_catch_up_from_different_revisions()
    {
        await Task.WhenAll(Enumerable.Range(0, Values).Select(async n => await ReceiveAsync(await WatchAsync(new() { Key = Key(n), StartRevision = n + 2 }))));
        RequireNoExhaustion();
    }

    [Theory]
    [InlineData(Values, Values)]
    [InlineData(1000, 1)]
    public async Task Watchers_get_the_previous_values_of_one_delete(int streams, int keys)
    {
        WatchCall[] watches = await Task.WhenAll(Enumerable.Range(0, streams).Select(n => WatchAsync(new() { Key = Key(n % keys), PrevKv = true })));
        Task[] receiving = [.. watches.Select(ReceiveAsync)];
        await Kv.DeleteRangeAsync(new() { Key = Key(0), RangeEnd = Key(Values) }, Options);
        await Task.WhenAll(receiving);
        RequireNoExhaustion();
    }

    [Theory]
    [InlineData(10, 10)]
    [InlineData(16, 0)]
    public async Task Each_watcher_gets_its_part_of_a_mass_delete_unless_that_alone_is_too_large(int keys, int events)
    {
        WatchCall[] watches = await Task.WhenAll(
            Enumerable.Range(0, Values / keys).Select(n => WatchAsync(new() { Key = Key(n * keys), RangeEnd = Key((n + 1) * keys), PrevKv = true })));
        Task[] receiving = [.. watches.Select(static watch => watch.ResponseStream.MoveNext(Token))];
        await Kv.DeleteRangeAsync(new() { Key = Key(0), RangeEnd = Key(Values) }, Options);
        await Task.WhenAll(receiving);
        Assert.All(watches, watch => Assert.Equal((events, events == 0), (watch.ResponseStream.Current.Events.Count, watch.ResponseStream.Current.Canceled)));
        RequireNoExhaustion();
    }

    [Fact]
    public async Task Previous_values_of_many_deletes_are_held_only_while_they_are_sent()
    {
        using WatchCall stalled = await WatchAsync(new() { Key = Key(0), RangeEnd = Key(Values) });
        long first = (await Kv.PutAsync(new() { Key = Key(0), Value = Value }, Options)).Header.Revision + 1;
        using WatchCall live = await WatchAsync(new() { Key = Key(0), RangeEnd = Key(Values), PrevKv = true });
        for (int n = 0; n < Values; n++)
        {
            await Kv.DeleteRangeAsync(new() { Key = Key(n) }, Options);
            Assert.True(await live.ResponseStream.MoveNext(Token));
        }

        await Task.WhenAll(Enumerable.Range(0, Values).Select(
            async n => await ReceiveAsync(await WatchAsync(new() { Key = Key(0), RangeEnd = Key(Values), PrevKv = true, StartRevision = first + n }))));
        RequireNoExhaustion();
    }

    [Fact]
    public async Task Watchers_that_do_not_read_make_room_for_one_that_does()
    {
        WatchCall[] stalled = await Task.WhenAll(Enumerable.Range(0, Values).Select(n => WatchAsync(new() { Key = Key(n) })));
        Task receiving = ReceiveAsync(await WatchAsync(new() { Key = Key(Values - 1) }));
        await PutAllAsync();
        await receiving;

        Assert.Equal(StatusCode.Unavailable, (await Assert.ThrowsAsync<RpcException>(() => ReceiveAsync(stalled[0]))).StatusCode);
        await _server.Process.WaitForLineAsync("\"reason\":\"stalled\"", Token);
        RequireNoExhaustion();
    }

    private static ByteString Key(int number) => ByteString.CopyFromUtf8($"v{number:D3}");

    private static ByteString Filler(int number) => ByteString.CopyFromUtf8($"{number:D200}");

    private static async Task ReceiveAsync(WatchCall watch)
    {
        using (watch)
        {
            Assert.True(await watch.ResponseStream.MoveNext(Token));
            Protocol.Mvccpb.Event change = Assert.Single(watch.ResponseStream.Current.Events);
            Assert.Equal(Value.Length, (change.PrevKv ?? change.Kv).Value.Length);
            watch.ResponseStream.Current.Events.Clear();
        }
    }

    private async Task<WatchCall> WatchAsync(WatchCreateRequest request)
    {
        WatchCall watch = new Watch.WatchClient(_channel).Watch(Options);
        await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = request }, Token);
        Assert.True(await watch.ResponseStream.MoveNext(Token));
        return watch;
    }

    private async Task PutAllAsync()
    {
        for (int n = 0; n < Values; n++)
            await Kv.PutAsync(new PutRequest { Key = Key(n), Value = Value }, Options);
    }

    private async Task PostAsync(string method, string json)
    {
        using var content = new StringContent(json);
        using HttpResponseMessage response = await _http.PostAsync(new Uri($"{_server.ClientUrl}/v3/kv/{method}"), content, Token);
        if (!response.IsSuccessStatusCode)
            throw new HttpRequestException(await response.Content.ReadAsStringAsync(Token));
    }

    private async Task FloodAsync(Func<int, Task> call, int clients = 64, int rounds = 10)
    {
        int served = 0;
        await Task.WhenAll(Enumerable.Range(0, clients).Select(async client =>
        {
            for (int i = 0; i < rounds; i++)
            {
                if (await Record.ExceptionAsync(() => call(client)) is not { } error)
                    Interlocked.Increment(ref served);
                else if (!error.Message.Contains(TooMany, StringComparison.Ordinal))
                    Assert.Fail($"{error.Message}\n{string.Join('\n', _server.Process.Lines.TakeLast(5))}");
            }
        }));

        Assert.NotEqual(0, served);
        RequireNoExhaustion();
    }

    private void RequireNoExhaustion() =>
        Assert.DoesNotContain(_server.Process.Lines, static line => line.Contains("out of memory", StringComparison.Ordinal));
}
