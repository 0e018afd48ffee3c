using Etcd.Client.Tests.Suites;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Mvccpb;
using Google.Protobuf;
using Grpc.Core;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.DependencyInjection;

namespace Etcd.Client.Tests.Watches;

/// <summary>
/// Goal: a watch that is moved to the store's revision for a progress request fails only if its own history is gone. Method: a server that is
/// written to and compacted between telling its revision and the next create request.
/// </summary>
public sealed class RewoundWatchTests : ClientSuite
{
    private const long Idle = 5;

    private ScriptedServer? _server;

    protected override string Url => _server!.Url;

    [Theory]
    [InlineData(Idle + 1, false)]
    [InlineData(Idle + 2, true)]
    public async Task A_compaction_ends_a_rewound_watch_only_if_it_takes_revisions_that_were_asked_for(long compacted, bool fails)
    {
        _server = Keep(await ScriptedServer.StartAsync(
            HttpProtocols.Http2,
            services => services.AddSingleton(new Watches(compacted)).AddGrpc(),
            static app => _ = (app.MapGrpcService<Watches>(), app.MapGrpcService<Keys>()),
            Token));
        EtcdClient client = NewClient();
        await using EtcdWatcher watcher = await client.Watch.StartAsync(EtcdRange.Single("k"), null, Token);
        await using IAsyncEnumerator<EtcdWatchBatch> batches = watcher.GetAsyncEnumerator(Token);

        await client.Watch.RequestProgressAsync(Token);

        if (fails)
            await Assert.ThrowsAsync<EtcdCompactedException>(() => NextAsync(batches));
        else
            Assert.Equal(Idle + 1, (await NextAsync(batches)).Revision);
    }

    private static ResponseHeader Header(long revision) => new() { ClusterId = 1, Revision = revision };

    private sealed class Keys : KV.KVBase
    {
        public override Task<RangeResponse> Range(RangeRequest request, ServerCallContext context) =>
            Task.FromResult(new RangeResponse { Header = Header(Idle) });
    }

    private sealed class Watches(long compacted) : Watch.WatchBase
    {
        public override async Task Watch(
            IAsyncStreamReader<WatchRequest> requestStream, IServerStreamWriter<WatchResponse> responseStream, ServerCallContext context)
        {
            await foreach (WatchRequest request in requestStream.ReadAllAsync(context.CancellationToken))
            {
                foreach (WatchResponse response in request.CreateRequest is { } create ? ResponsesTo(create) : [])
                    await responseStream.WriteAsync(response, context.CancellationToken);
            }
        }

        private IEnumerable<WatchResponse> ResponsesTo(WatchCreateRequest create)
        {
            var item = new KeyValue { Key = ByteString.CopyFromUtf8("k"), CreateRevision = compacted, ModRevision = compacted, Version = 1 };
            yield return new() { Header = Header(create.StartRevision == 0 ? Idle : compacted), WatchId = create.WatchId, Created = true };
            if (create.StartRevision >= compacted)
                yield return new() { Header = Header(compacted), WatchId = create.WatchId, Events = { new Event { Kv = item } } };
            else if (create.StartRevision != 0)
                yield return new() { Header = Header(compacted), WatchId = create.WatchId, Canceled = true, CompactRevision = compacted };
        }
    }
}
