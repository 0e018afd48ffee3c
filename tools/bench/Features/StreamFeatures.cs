using System.Text;
using System.Threading.Channels;
using Etcd.Bench.Sdk;
using Etcd.Protocol.Etcdserverpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace Etcd.Bench.Features;

/// <summary>The streaming loads of etcd's <c>benchmark</c>, through the generated gRPC client. Ten connections go to the members in turn.</summary>
internal static class StreamFeatures
{
    private const int Connections = 10;
    private const int PutsPerConnection = 10;

    public static Feature[] All { get; } =
    [
        new("keep-alive", 10, "callers", KeepAliveAsync),
        new("watch-create", 100, "watches per stream", CreateWatchesAsync),
        new("watch-event", 10, "watches per stream", DeliverEventsAsync),
    ];

    private static IEnumerable<string> UrlsOf(FeatureScene scene) => Enumerable.Range(0, Connections).Select(i => scene.Urls[i % scene.Urls.Length]);

    private static Task<GrpcChannel[]> ConnectAsync(FeatureScene scene) => Task.WhenAll(UrlsOf(scene).Select(async url =>
    {
        var channel = GrpcChannel.ForAddress(url);
        scene.Defer(channel.Dispose);
        await new Maintenance.MaintenanceClient(channel).StatusAsync(new StatusRequest(), cancellationToken: scene.Stop);
        return channel;
    }));

    // Each keep-alive has a stream of its own, as with KeepAliveOnce of etcd's Go client.
    private static async Task<FeatureLoad> KeepAliveAsync(FeatureScene scene)
    {
        GrpcChannel[] channels = await ConnectAsync(scene);
        return await scene.CallersAsync(async i =>
        {
            var leases = new Lease.LeaseClient(channels[i % Connections]);
            long id = (await leases.LeaseGrantAsync(new LeaseGrantRequest { TTL = 60 }, cancellationToken: scene.Stop)).ID;
            scene.Defer(async () => await leases.LeaseRevokeAsync(new LeaseRevokeRequest { ID = id }, cancellationToken: scene.Stop));
            return async () =>
            {
                using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> call = leases.LeaseKeepAlive();
                await call.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = id }, scene.Stop);
                // Cancelling the call instead would cost this client several exceptions.
                await call.RequestStream.CompleteAsync();
                await call.ResponseStream.ReadAllAsync(scene.Stop).SingleAsync(scene.Stop);
            };
        });
    }

    // Each stream waits for a watch before it asks for the next one, as the Go client does.
    private static async Task<FeatureLoad> CreateWatchesAsync(FeatureScene scene)
    {
        GrpcChannel[] channels = await ConnectAsync(scene);
        var create = new WatchRequest { CreateRequest = new WatchCreateRequest { Key = ByteString.CopyFromUtf8(scene.Prefix) } };
        IDisposable[] streams = [];
        return new([async () => streams = await Task.WhenAll(channels.Select(FillStreamAsync))])
        {
            OperationsPerCall = Connections * scene.Size,
            ResetAsync = CloseStreamsAsync,
        };

        // The members remove the watches afterwards, which must not count for the next call.
        async Task CloseStreamsAsync()
        {
            Array.ForEach(streams, static stream => stream.Dispose());
            using var http = new HttpClient();
            foreach (string url in scene.Urls)
            {
                while (!(await http.GetStringAsync(new Uri(url + "/metrics"), scene.Stop)).Split('\n').Contains("etcd_debugging_mvcc_watcher_total 0"))
                    await Task.Delay(5, scene.Stop);
            }
        }

        async Task<IDisposable> FillStreamAsync(GrpcChannel channel)
        {
            AsyncDuplexStreamingCall<WatchRequest, WatchResponse> call =
                new Protocol.Etcdserverpb.Watch.WatchClient(channel).Watch(cancellationToken: scene.Stop);
            for (int i = 0; i < scene.Size; i++)
            {
                await call.RequestStream.WriteAsync(create, CancellationToken.None);
                if (!await call.ResponseStream.MoveNext(CancellationToken.None) || call.ResponseStream.Current.Canceled)
                    throw scene.Stage.Server.Explain("a watch was refused");
            }

            return call;
        }
    }

    // An operation is the delivery of one event to one watch. All watch the same key.
    private static async Task<FeatureLoad> DeliverEventsAsync(FeatureScene scene)
    {
        byte[] key = Encoding.UTF8.GetBytes(scene.Prefix);
        RawSubject[] clients = [.. UrlsOf(scene).Select(url => scene.Keep(new RawSubject(url)))];
        int eventsPerCall = Connections * PutsPerConnection * Connections * scene.Size;
        long events = 0;
        var delivered = Channel.CreateUnbounded<bool>();
        await Task.WhenAll(clients.Select(client => client.WatchAsync(key, scene.Size, Count, scene.Stop)));
        return new([PutAsync]) { OperationsPerCall = eventsPerCall };

        void Count(int watch, ReadOnlySpan<byte> value)
        {
            if (Interlocked.Increment(ref events) % eventsPerCall == 0)
                delivered.Writer.TryWrite(true);
        }

        async Task PutAsync()
        {
            await Task.WhenAll(clients.Select(async client =>
            {
                for (int i = 0; i < PutsPerConnection; i++)
                    await client.PutAsync(key, key);
            }));
            await delivered.Reader.ReadAsync(scene.Stop);
        }
    }
}
