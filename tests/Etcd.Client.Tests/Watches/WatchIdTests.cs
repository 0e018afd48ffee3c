using System.Threading.Channels;
using Etcd.Client.Tests.Suites;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Mvccpb;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Client.Tests.Watches;

/// <summary>
/// Goal: each answer reaches the watch that it belongs to. Members before v3.4 and etcd's grpc-proxy choose the ids themselves; the proxy of v3.7
/// keeps them, but answers in any order. Method: a server that answers as the test says.
/// </summary>
public sealed class WatchIdTests : ClientSuite, IAsyncLifetime
{
    private const long None = -1;

    private readonly Stream _stream = new();
    private ScriptedServer? _server;

    protected override string Url => _server!.Url;

    public async ValueTask InitializeAsync() => _server = Keep(await ScriptedServer.StartAsync(_stream, Token));

    [Fact]
    public async Task A_server_may_choose_the_ids()
    {
        EtcdClient client = NewClient();
        Task<EtcdWatcher>[] starting = [StartAsync(client, "a"), StartAsync(client, "b"), StartAsync(client, "c")];

        var keys = new List<string>();
        for (int id = 0; id < 3; id++)
        {
            keys.Add((await _stream.NextAsync()).CreateRequest.Key.ToStringUtf8());
            // Until it is answered, no other request may follow.
            Assert.False(_stream.HasNext);
            await _stream.AnswerAsync(id, created: true);
        }

        for (int id = 2; id >= 0; id--)
            await _stream.AnswerAsync(id, key: keys[id]);
        await AssertToldAsync(starting, "abc");
        await (await starting[keys[0][0] - 'a']).DisposeAsync();
        Assert.Equal(0, (await _stream.NextAsync()).CancelRequest.WatchId);
    }

    [Fact]
    public async Task A_server_may_answer_in_any_order_and_refuse_one_of_many()
    {
        EtcdClient client = NewClient();
        Task<EtcdWatcher> first = StartAsync(client, "a");
        await _stream.AnswerAsync((await _stream.NextAsync()).CreateRequest.WatchId, created: true);
        await first;
        Task<EtcdWatcher>[] starting = [first, StartAsync(client, "b"), StartAsync(client, "c"), StartAsync(client, "d")];
        var ids = new Dictionary<string, long>();
        for (int i = 0; i < 3; i++)
        {
            WatchCreateRequest request = (await _stream.NextAsync()).CreateRequest;
            ids.Add(request.Key.ToStringUtf8(), request.WatchId);
        }

        await _stream.AnswerAsync(None, created: true, refusal: "etcdserver: permission denied");
        await _stream.AnswerAsync(ids["d"], created: true);
        await _stream.AnswerAsync(ids["b"], created: true);

        await Assert.ThrowsAsync<EtcdAuthException>(() => starting[2].WaitAsync(Patience, Token));
        await _stream.AnswerAsync(ids["d"], key: "d");
        await _stream.AnswerAsync(ids["b"], key: "b");
        await AssertToldAsync([starting[1], starting[3]], "bd");
    }

    [Fact]
    public async Task A_refusal_takes_no_events_from_the_watch_with_the_first_id()
    {
        EtcdClient client = NewClient();
        Task<EtcdWatcher> first = StartAsync(client, "a");
        await _stream.NextAsync();
        await _stream.AnswerAsync(0, created: true);
        await first;

        Task<EtcdWatcher> refused = StartAsync(client, "b");
        await _stream.NextAsync();
        await _stream.AnswerAsync(None, created: true, refusal: "etcdserver: permission denied");
        await Assert.ThrowsAsync<EtcdAuthException>(() => refused.WaitAsync(Patience, Token));

        await _stream.AnswerAsync(0, key: "a");
        await AssertToldAsync([first], "a");
    }

    /// <summary>The client's own refusal of the request would leave the watch, and all later ones, without an answer.</summary>
    [Fact]
    public async Task A_watch_is_not_subject_to_the_limit_of_writes()
    {
        Task<EtcdWatcher> first = StartAsync(NewClient(configure: options => options.MaxSendMessageSize = 1), "a");
        await _stream.AnswerAsync((await _stream.NextAsync()).CreateRequest.WatchId, created: true);
        await first;
    }

    [Fact]
    public async Task A_refusal_that_matches_no_request_ends_the_watches()
    {
        EtcdClient client = NewClient();
        Task<EtcdWatcher> first = StartAsync(client, "a");
        await _stream.AnswerAsync((await _stream.NextAsync()).CreateRequest.WatchId, created: true);
        await using IAsyncEnumerator<EtcdWatchBatch> batches = (await first).GetAsyncEnumerator(Token);

        await _stream.AnswerAsync(None, created: true, refusal: "etcdserver: permission denied");

        EtcdException odd = await Assert.ThrowsAsync<EtcdException>(() => NextAsync(batches));
        Assert.Contains("was not sent", odd.Message, StringComparison.Ordinal);
    }

    private static Task<EtcdWatcher> StartAsync(EtcdClient client, string key) =>
        client.Watch.StartAsync(EtcdRange.Single(key), cancellationToken: Token).AsTask();

    private static async Task AssertToldAsync(Task<EtcdWatcher>[] watchers, string keys)
    {
        for (int i = 0; i < watchers.Length; i++)
        {
            await using IAsyncEnumerator<EtcdWatchBatch> batches = (await watchers[i].WaitAsync(Patience, Token)).GetAsyncEnumerator(Token);
            Assert.Equal($"{keys[i]}", (await NextAsync(batches)).Events.Single().Key.ToString());
        }
    }

    private sealed class Stream : Watch.WatchBase
    {
        private readonly Channel<WatchRequest> _requests = Channel.CreateUnbounded<WatchRequest>();
        private IServerStreamWriter<WatchResponse>? _answers;

        public bool HasNext => _requests.Reader.TryPeek(out _);

        public Task<WatchRequest> NextAsync() => _requests.Reader.ReadAsync(Token).AsTask().WaitAsync(Patience, Token);

        public Task AnswerAsync(long id, bool created = false, string refusal = "", string? key = null)
        {
            var answer = new WatchResponse
            {
                Header = new ResponseHeader { ClusterId = 1, Revision = key is null ? 5 : 6 },
                WatchId = id,
                Created = created,
                Canceled = refusal.Length != 0,
                CancelReason = refusal,
            };
            if (key is not null)
                answer.Events.Add(new Event { Kv = new KeyValue { Key = ByteString.CopyFromUtf8(key), CreateRevision = 6, ModRevision = 6, Version = 1 } });
            return _answers!.WriteAsync(answer, Token);
        }

        public override async Task Watch(
            IAsyncStreamReader<WatchRequest> requestStream, IServerStreamWriter<WatchResponse> responseStream, ServerCallContext context)
        {
            _answers = responseStream;
            while (await requestStream.MoveNext(context.CancellationToken))
                _requests.Writer.TryWrite(requestStream.Current);
        }
    }
}
