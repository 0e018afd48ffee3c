using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.V3Electionpb;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace Etcd.Server.Tests.Api;

/// <summary>
/// Goal: a client whose stream the member ends hears why: it goes on elsewhere at once, where a stream that breaks off makes it doubt the connection.
/// Method: a whole member that stops while a stream of each kind is open.
/// </summary>
public sealed class StreamTerminationTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static TheoryData<string> Streams => ["watch", "keep alive", "observe", "observe a leader"];

    [Theory]
    [MemberData(nameof(Streams))]
    public async Task Open_streams_are_told_that_the_member_is_stopping(string kind)
    {
        await using ApiHost host = await ApiHost.StartAsync();
        Task next = await OpenAsync(kind, host);
        host.BeginStop();

        RpcException error = await Assert.ThrowsAsync<RpcException>(() => next);

        Assert.True((StatusCode.Unavailable, "etcdserver: server stopped") == (error.StatusCode, error.Status.Detail), error.ToString());
    }

    /// <summary>Opens a stream and waits until it is served; what waits for its next response.</summary>
    private static async Task<Task> OpenAsync(string kind, ApiHost host)
    {
        GrpcChannel channel = host.Channel;
        switch (kind)
        {
            case "watch":
                AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch = new Protocol.Etcdserverpb.Watch.WatchClient(channel).Watch(cancellationToken: Cancel);
                await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new WatchCreateRequest { Key = ByteString.CopyFromUtf8("k") } }, Cancel);
                Assert.True(await watch.ResponseStream.MoveNext(Cancel));
                return watch.ResponseStream.MoveNext(Cancel);
            case "keep alive":
                AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> leases = new Protocol.Etcdserverpb.Lease.LeaseClient(channel).LeaseKeepAlive(cancellationToken: Cancel);
                await leases.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = 1 }, Cancel);
                Assert.True(await leases.ResponseStream.MoveNext(Cancel));
                return leases.ResponseStream.MoveNext(Cancel);
            case "observe":
                Task<bool> first = new Election.ElectionClient(channel).Observe(new LeaderRequest { Name = ByteString.CopyFromUtf8("e") }, cancellationToken: Cancel)
                    .ResponseStream.MoveNext(Cancel);
                await UntilAsync(() => host.Member.Watches.Metrics.Watchers == 1, "an observer");
                return first;
            default:
                var election = new Election.ElectionClient(channel);
                await election.CampaignAsync(new CampaignRequest { Name = ByteString.CopyFromUtf8("e") }, cancellationToken: Cancel);
                AsyncServerStreamingCall<LeaderResponse> leader = election.Observe(new LeaderRequest { Name = ByteString.CopyFromUtf8("e") }, cancellationToken: Cancel);
                Assert.True(await leader.ResponseStream.MoveNext(Cancel));
                return leader.ResponseStream.MoveNext(Cancel);
        }
    }
}
