using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Hosting;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Io.Os;
using Etcd.Server.Primitives;
using Etcd.TestKit.Processes;
using Grpc.Core;
using Grpc.Net.Client;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Hosting;

/// <summary>Goal: clients retry the calls that a member held back and never served. Method: a member that listens, but does not start.</summary>
public sealed class HeldCallTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Calls_and_streams_are_unavailable_if_the_member_stops_before_it_serves()
    {
        using var folder = new TempFolder();
        string url = $"http://127.0.0.1:{FreePorts.Take()}";
        var options = new ServerOptions { DataDir = folder.File("data"), ListenClientUrls = [EtcdUrl.Parse(url)], UnsafeNoFsync = true };
        ServerMember member = MemberThreads.Open(options, OsFileSystem.Instance, TimeProvider.System, NullLogger.Instance);
        await using WebApplication server = ClientServer.Build(options, member, NullLoggerFactory.Instance);
        await server.StartAsync(Cancel);
        using var channel = GrpcChannel.ForAddress(url);
        using AsyncUnaryCall<PutResponse> put = new KV.KVClient(channel).PutAsync(new(), cancellationToken: Cancel);
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch =
            new Protocol.Etcdserverpb.Watch.WatchClient(channel).Watch(cancellationToken: Cancel);
        await watch.RequestStream.WriteAsync(new(), Cancel);

        await member.DisposeAsync();

        foreach (Task call in new Task[] { put.ResponseAsync, watch.ResponseStream.MoveNext(Cancel) })
        {
            Status status = (await Assert.ThrowsAsync<RpcException>(() => call)).Status;
            Assert.Equal((StatusCode.Unavailable, EtcdErrors.Stopped.Text), (status.StatusCode, status.Detail));
        }
    }
}
