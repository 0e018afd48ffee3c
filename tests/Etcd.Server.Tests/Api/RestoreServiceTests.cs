using System.Net;
using System.Text.Json;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Restorepb;
using Etcd.TestKit.Members;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace Etcd.Server.Tests.Api;

/// <summary>
/// Goal: a client restores a snapshot into the running cluster, over gRPC and as JSON. Its watches end as compacted, so that it notices. Method: a member
/// in this process.
/// </summary>
public sealed class RestoreServiceTests : IAsyncLifetime
{
    private InProcessMember _member = null!;
    private GrpcChannel _channel = null!;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    private Restore.RestoreClient Restores => new(_channel);

    private KV.KVClient Kv => new(_channel);

    public async ValueTask InitializeAsync()
    {
        _member = await InProcessMember.StartAsync();
        _channel = GrpcChannel.ForAddress(_member.Url);
    }

    public async ValueTask DisposeAsync()
    {
        _channel.Dispose();
        await _member.DisposeAsync();
    }

    [Fact]
    public async Task A_saved_snapshot_comes_back_and_watches_end_as_compacted()
    {
        await PutAsync("old");
        byte[] snapshot = await SaveAsync();
        await PutAsync("new");
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch = new Protocol.Etcdserverpb.Watch.WatchClient(_channel).Watch(cancellationToken: Cancel);
        await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new WatchCreateRequest { Key = Key } }, Cancel);
        Assert.True(await watch.ResponseStream.MoveNext(Cancel));

        PrepareResponse prepared = await PrepareAsync(snapshot);
        Assert.Equal((2L, 1L, 3L), (prepared.Revision, prepared.Keys, prepared.Header.Revision));
        Assert.Equal("new", await GetAsync());
        SwitchResponse switched = await Restores.SwitchAsync(new SwitchRequest { Id = prepared.Id }, cancellationToken: Cancel);
        Assert.Equal((3L, 5L), (switched.ReplacedRevision, switched.Header.Revision));
        Assert.Equal("old", await GetAsync());

        Assert.True(await watch.ResponseStream.MoveNext(Cancel));
        Assert.Equal((true, 5L), (watch.ResponseStream.Current.Canceled, watch.ResponseStream.Current.CompactRevision));
        Assert.Equal(6, (await PutAsync("newer")).Header.Revision);
    }

    [Fact]
    public async Task Restore_works_through_the_gateway()
    {
        await PutAsync("old");
        byte[] snapshot = await SaveAsync();
        await PutAsync("new");
        string pieces = string.Concat(snapshot.Chunk(10_000).Select(static piece => $$"""{"blob":"{{Convert.ToBase64String(piece)}}"}""" + "\n"));
        JsonElement prepared = await PostAsync("prepare", pieces);
        Assert.Equal(("2", "1"), (prepared.GetProperty("revision").GetString(), prepared.GetProperty("keys").GetString()));
        JsonElement switched = await PostAsync("switch", $$"""{"id":"{{prepared.GetProperty("id").GetString()}}"}""");
        Assert.Equal("3", switched.GetProperty("replaced_revision").GetString());
        Assert.Equal("old", await GetAsync());
    }

    [Fact]
    public async Task Refusals_have_a_status_that_tells_their_kind()
    {
        RpcException refused = await Assert.ThrowsAsync<RpcException>(() => PrepareAsync(new byte[100]));
        Assert.Equal(StatusCode.InvalidArgument, refused.StatusCode);
        using (AsyncClientStreamingCall<PrepareRequest, PrepareResponse> empty = Restores.Prepare(cancellationToken: Cancel))
        {
            await empty.RequestStream.CompleteAsync();
            refused = await Assert.ThrowsAsync<RpcException>(() => empty.ResponseAsync);
            Assert.Equal((StatusCode.InvalidArgument, "the snapshot is empty"), (refused.StatusCode, refused.Status.Detail));
        }

        refused = await Assert.ThrowsAsync<RpcException>(() => Restores.SwitchAsync(new SwitchRequest { Id = 7 }, cancellationToken: Cancel).ResponseAsync);
        Assert.Equal(StatusCode.NotFound, refused.StatusCode);
        refused = await Assert.ThrowsAsync<RpcException>(() => Restores.DiscardAsync(new DiscardRequest { Id = 7 }, cancellationToken: Cancel).ResponseAsync);
        Assert.Equal(StatusCode.NotFound, refused.StatusCode);

        // More than any disk has.
        using AsyncClientStreamingCall<PrepareRequest, PrepareResponse> huge = Restores.Prepare(cancellationToken: Cancel);
        await huge.RequestStream.WriteAsync(new PrepareRequest { TotalBytes = ulong.MaxValue }, Cancel);
        refused = await Assert.ThrowsAsync<RpcException>(() => huge.ResponseAsync);
        Assert.Equal(StatusCode.ResourceExhausted, refused.StatusCode);
    }

    private static ByteString Key => ByteString.CopyFromUtf8("k");

    private async Task<PutResponse> PutAsync(string value) =>
        await Kv.PutAsync(new PutRequest { Key = Key, Value = ByteString.CopyFromUtf8(value) }, cancellationToken: Cancel);

    private async Task<string> GetAsync() =>
        Assert.Single((await Kv.RangeAsync(new RangeRequest { Key = Key }, cancellationToken: Cancel)).Kvs).Value.ToStringUtf8();

    private async Task<byte[]> SaveAsync()
    {
        var saved = new MemoryStream();
        using AsyncServerStreamingCall<SnapshotResponse> call = new Maintenance.MaintenanceClient(_channel).Snapshot(new SnapshotRequest(), cancellationToken: Cancel);
        await foreach (SnapshotResponse piece in call.ResponseStream.ReadAllAsync(Cancel))
            piece.Blob.WriteTo(saved);

        return saved.ToArray();
    }

    private async Task<PrepareResponse> PrepareAsync(byte[] snapshot)
    {
        using AsyncClientStreamingCall<PrepareRequest, PrepareResponse> call = Restores.Prepare(cancellationToken: Cancel);
        foreach (byte[] piece in snapshot.Chunk(10_000))
            await call.RequestStream.WriteAsync(new PrepareRequest { Blob = ByteString.CopyFrom(piece) }, Cancel);

        await call.RequestStream.CompleteAsync();
        return await call;
    }

    private async Task<JsonElement> PostAsync(string what, string body)
    {
        using var http = new HttpClient();
        using HttpResponseMessage answer = await http.PostAsync(new Uri($"{_member.Url}/v3/restore/{what}"), new StringContent(body), Cancel);
        string text = await answer.Content.ReadAsStringAsync(Cancel);
        Assert.True(answer.StatusCode == HttpStatusCode.OK, text);
        return JsonElement.Parse(text);
    }
}
