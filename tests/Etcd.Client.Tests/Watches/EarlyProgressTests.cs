using System.Threading.Channels;
using Etcd.Client.Tests.Suites;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Mvccpb;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Client.Tests.Watches;

/// <summary>
/// Goal: no change is lost where a member says too early that all was told, as etcd before 3.4.25 and 3.5.8 does when it is asked. Method: a
/// server that says what the test wants.
/// </summary>
public sealed class EarlyProgressTests : ClientSuite, IAsyncLifetime
{
    private const long AllWatches = -1;

    private static readonly EtcdWatchOptions Progress = new() { ReportProgress = true };

    private readonly Watches _watches = new();
    private ScriptedServer? _server;

    protected override string Url => _server!.Url;

    public async ValueTask InitializeAsync() => _server = Keep(await ScriptedServer.StartAsync(_watches, Token));

    [Fact]
    public async Task An_event_after_an_early_progress_notification_is_delivered()
    {
        await using IAsyncEnumerator<EtcdWatchBatch> batches = NewClient().Watch.WatchAsync(EtcdRange.Single("k"), Progress, Token).GetAsyncEnumerator(Token);
        Task<EtcdWatchBatch> next = NextAsync(batches);
        Asked asked = await _watches.NextAsync();
        await asked.AnswerAsync(5, created: true);

        await asked.AnswerAsync(10, AllWatches);
        Assert.Equal((EtcdWatchBatchKind.Progress, 10), ((await next).Kind, batches.Current.Revision));
        await asked.AnswerAsync(10, changed: 8);

        Assert.Equal((EtcdWatchBatchKind.Events, 8), ((await NextAsync(batches)).Kind, batches.Current.Revision));
    }

    /// <summary>What is said of the watch itself comes behind its changes, and moves it on: a compaction must not overtake a silent watch.</summary>
    [Theory]
    [InlineData(true, 6)]
    [InlineData(false, 11)]
    public async Task A_reconnect_resumes_from_the_last_reliable_progress_revision(bool ofAllWatches, long expected)
    {
        await using IAsyncEnumerator<EtcdWatchBatch> batches = NewClient().Watch.WatchAsync(EtcdRange.Single("k"), Progress, Token).GetAsyncEnumerator(Token);
        Task<EtcdWatchBatch> next = NextAsync(batches);
        Asked asked = await _watches.NextAsync();
        await asked.AnswerAsync(5, created: true);
        await asked.AnswerAsync(10, ofAllWatches ? AllWatches : null);
        await next;

        Task<EtcdWatchBatch> later = NextAsync(batches);
        asked.End.SetResult();
        asked = await _watches.NextAsync();
        Assert.Equal(expected, asked.Request.StartRevision);
        await asked.AnswerAsync(12, created: true);
        await asked.AnswerAsync(12, changed: 12);
        Assert.Equal(12, (await later).Revision);
    }

    /// <summary>A request for a watch, and the stream that it came by.</summary>
    private sealed record Asked(WatchCreateRequest Request, IServerStreamWriter<WatchResponse> Answers, TaskCompletionSource End)
    {
        public Task AnswerAsync(long revision, long? watch = null, bool created = false, long? changed = null)
        {
            var answer = new WatchResponse
            {
                Header = new ResponseHeader { ClusterId = 1, Revision = revision },
                WatchId = watch ?? Request.WatchId,
                Created = created,
            };
            if (changed is { } at)
                answer.Events.Add(new Event { Kv = new KeyValue { Key = ByteString.CopyFromUtf8("k"), CreateRevision = at, ModRevision = at, Version = 1 } });

            return Answers.WriteAsync(answer, Token);
        }
    }

    private sealed class Watches : Watch.WatchBase
    {
        private readonly Channel<Asked> _asked = Channel.CreateUnbounded<Asked>();

        public Task<Asked> NextAsync() => _asked.Reader.ReadAsync(Token).AsTask().WaitAsync(Patience, Token);

        public override async Task Watch(
            IAsyncStreamReader<WatchRequest> requestStream, IServerStreamWriter<WatchResponse> responseStream, ServerCallContext context)
        {
            var end = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
            Assert.True(await requestStream.MoveNext(context.CancellationToken));
            _asked.Writer.TryWrite(new Asked(requestStream.Current.CreateRequest, responseStream, end));
            await end.Task.WaitAsync(context.CancellationToken);
        }
    }
}
