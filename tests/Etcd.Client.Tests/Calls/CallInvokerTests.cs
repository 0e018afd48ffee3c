using Etcd.Client.Tests.Suites;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Network;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Client.Tests.Calls;

/// <summary>Goal: generated clients of etcd's services work over the connections of an <see cref="EtcdClient"/>, with its retries and its errors.</summary>
public sealed class CallInvokerTests(ClientServerFixture member) : ClientSuite, IClassFixture<ClientServerFixture>
{
    protected override string Url => member.Url;

    [Fact]
    public async Task A_response_includes_its_full_header()
    {
        EtcdClient client = NewClient();
        foreach (CallInvoker invoker in new[] { client.CreateCallInvoker(), client.CreateCallInvoker(Url) })
        {
            var keys = new KV.KVClient(invoker);
            PutResponse put = await keys.PutAsync(new PutRequest { Key = Key("k"), Value = ByteString.CopyFromUtf8("v") }, cancellationToken: Token);
            RangeResponse range = keys.Range(new RangeRequest { Key = Key("k") }, cancellationToken: Token);

            Assert.NotEqual(0ul, put.Header.MemberId);
            Assert.NotEqual(0ul, put.Header.RaftTerm);
            Assert.Equal(put.Header.Revision, Assert.Single(range.Kvs).ModRevision);
        }
    }

    [Fact]
    public async Task A_refused_call_fails_as_every_call_of_the_client_does()
    {
        var keys = new KV.KVClient(NewClient().CreateCallInvoker());
        EtcdException failure = await Assert.ThrowsAsync<EtcdException>(async () => await keys.PutAsync(new PutRequest(), cancellationToken: Token));
        Assert.Equal(EtcdErrorId.EmptyKey, failure.ErrorId);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(async () =>
            await keys.RangeAsync(new RangeRequest { Key = Key("k") }, cancellationToken: new CancellationToken(canceled: true)));
        await Assert.ThrowsAsync<NotSupportedException>(async () => await keys.RangeAsync(new RangeRequest { Key = Key("k") }, new Grpc.Core.Metadata { { "a", "b" } }, cancellationToken: Token));
    }

    [Fact]
    public async Task A_read_survives_a_lost_connection()
    {
        FaultProxy proxy = NewProxy();
        var keys = new KV.KVClient(NewClient(proxy.Url).CreateCallInvoker());
        await keys.RangeAsync(new RangeRequest { Key = Key("k") }, cancellationToken: Token);

        proxy.Reset();
        await keys.RangeAsync(new RangeRequest { Key = Key("k") }, cancellationToken: Token);
    }

    [Fact]
    public async Task Streams_go_in_both_directions_and_end_with_their_connection()
    {
        FaultProxy proxy = NewProxy();
        CallInvoker invoker = NewClient(proxy.Url).CreateCallInvoker();
        using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> watch = new Watch.WatchClient(invoker).Watch(cancellationToken: Token);
        await watch.RequestStream.WriteAsync(new WatchRequest { CreateRequest = new WatchCreateRequest { Key = Key("k") } }, Token);
        Assert.True(await watch.ResponseStream.MoveNext(Token));
        Assert.True(watch.ResponseStream.Current.Created);

        await new KV.KVClient(invoker).PutAsync(new PutRequest { Key = Key("k") }, cancellationToken: Token);
        Assert.True(await watch.ResponseStream.MoveNext(Token));
        Assert.Equal(Key("k"), Assert.Single(watch.ResponseStream.Current.Events).Kv.Key);

        proxy.Reset();
        await Assert.ThrowsAsync<EtcdUnavailableException>(() => watch.ResponseStream.MoveNext(Token));
    }

    [Fact]
    public async Task A_streamed_range_merges_into_a_complete_response()
    {
        var keys = new KV.KVClient(NewClient().CreateCallInvoker());
        await keys.PutAsync(new PutRequest { Key = Key("k"), Value = ByteString.CopyFromUtf8("v") }, cancellationToken: Token);
        using AsyncServerStreamingCall<RangeStreamResponse> parts = keys.RangeStream(new RangeRequest { Key = Key("k") }, cancellationToken: Token);
        var whole = new RangeResponse();
        while (await parts.ResponseStream.MoveNext(Token))
            whole.MergeFrom(parts.ResponseStream.Current.RangeResponse);

        Assert.Single(whole.Kvs);
        Assert.Equal(1, whole.Count);
    }

    [Fact]
    public async Task A_call_that_is_disposed_of_is_cancelled()
    {
        FaultProxy proxy = NewProxy();
        var keys = new KV.KVClient(NewClient(proxy.Url).CreateCallInvoker());
        await keys.RangeAsync(new RangeRequest { Key = Key("k") }, cancellationToken: Token);

        AsyncUnaryCall<RangeResponse> ended = keys.RangeAsync(new RangeRequest { Key = Key("k") }, cancellationToken: Token);
        await ended;
        ended.Dispose();
        Assert.Equal(StatusCode.OK, ended.GetStatus().StatusCode);

        proxy.Hold(ProxyDirection.ToClient);
        AsyncUnaryCall<RangeResponse> call = keys.RangeAsync(new RangeRequest { Key = Key("k") }, cancellationToken: Token);
        call.Dispose();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => call.ResponseAsync.WaitAsync(TimeSpan.FromSeconds(30), Token));
        Assert.Equal(StatusCode.Cancelled, call.GetStatus().StatusCode);
    }

    private ByteString Key(string name) => ByteString.CopyFromUtf8(Prefix + name);
}
