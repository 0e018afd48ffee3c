using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Oncepb;
using Etcd.TestKit.Members;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;
using Once = Etcd.Protocol.Oncepb.KV.KVClient;

namespace Etcd.Server.Tests.Api;

/// <summary>oncepb.KV on the wire, through its generated client.</summary>
public sealed class RetryableWriteTests : IAsyncLifetime
{
    private static readonly ByteString Key = ByteString.CopyFromUtf8("k");

    private InProcessMember _member = null!;
    private GrpcChannel _channel = null!;
    private Once _once = null!;
    private LogPosition _since = null!;

    private static CallOptions Call => new(cancellationToken: TestContext.Current.CancellationToken);

    public async ValueTask InitializeAsync()
    {
        _member = await InProcessMember.StartAsync();
        _channel = GrpcChannel.ForAddress(_member.Url);
        _once = new Once(_channel);
        _since = (await _once.PositionAsync(new PositionRequest(), Call)).Position;
    }

    public async ValueTask DisposeAsync()
    {
        _channel.Dispose();
        await _member.DisposeAsync();
    }

    [Fact]
    public async Task Retries_get_the_first_response_and_count_as_etcds_methods()
    {
        WriteRequest put = Identified(new() { Put = new PutRequest { Key = Key, Value = ByteString.CopyFrom(new byte[100_000]) } });
        WriteRequest txn = Identified(new() { Txn = new TxnRequest { Success = { new RequestOp { RequestPut = put.Put } } } });
        WriteRequest delete = Identified(new() { DeleteRange = new DeleteRangeRequest { Key = Key, PrevKv = true } });
        for (int attempt = 0; attempt < 2; attempt++)
        {
            Assert.Equal(2, (await _once.PutAsync(put, Call)).Put.Header.Revision);
            Assert.Equal(3, (await _once.TxnAsync(txn, Call)).Txn.Responses[0].ResponsePut.Header.Revision);
            WriteResponse deleted = await _once.DeleteRangeAsync(delete, Call);
            Assert.Equal((2, put.Put.Value, 4), (deleted.DeleteRange.PrevKvs[0].Version, deleted.DeleteRange.PrevKvs[0].Value, deleted.Position.Revision));
        }

        using var http = new HttpClient();
        Assert.Contains(
            """grpc_server_started_total{grpc_method="Put",grpc_service="etcdserverpb.KV",grpc_type="unary"} 2""",
            await http.GetStringAsync(new Uri(new Uri($"{_member.Url}"), "metrics"), Call.CancellationToken),
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task An_error_from_the_log_is_final_even_after_its_cause_is_gone()
    {
        WriteRequest put = Identified(new() { Put = new PutRequest { Key = Key, IgnoreValue = true } });
        for (int attempt = 0; attempt < 2; attempt++)
        {
            RpcException failed = await FailureAsync(put);
            Assert.Equal((EtcdErrors.KeyNotFound.Text, WriteTrailer.Final), (failed.Status.Detail, failed.Trailers.GetValue(WriteTrailer.Key)));
            await _once.PutAsync(Identified(new() { Put = new PutRequest { Key = Key } }), Call);
        }
    }

    [Fact]
    public async Task Another_request_under_a_used_id_is_refused()
    {
        WriteRequest put = Identified(new() { Put = new PutRequest { Key = Key } });
        await _once.PutAsync(put, Call);
        var delete = new WriteRequest { Id = put.Id, Since = put.Since, DeleteRange = new() { Key = Key } };
        var other = new WriteRequest(put) { Put = { Value = Key } };

        Assert.Equal(StatusCode.InvalidArgument, (await Assert.ThrowsAsync<RpcException>(async () => await _once.DeleteRangeAsync(delete, Call))).StatusCode);
        Assert.Equal("etcdserver: the id of the write was used for another request", (await FailureAsync(other)).Status.Detail);
        Assert.Equal(2, (await _once.PutAsync(put, Call)).Position.Revision);
    }

    [Fact]
    public async Task Incomplete_and_stale_requests_change_nothing()
    {
        WriteRequest put = Identified(new() { Put = new PutRequest { Key = Key } });
        WriteRequest[] invalid = [new(put) { Id = Key }, new(put) { Since = null }, new(put) { Txn = new() }, new(put) { Put = new() }];
        foreach (WriteRequest request in invalid)
            Assert.Equal(StatusCode.InvalidArgument, (await FailureAsync(request)).StatusCode);

        Assert.Equal(WriteTrailer.Stale, (await FailureAsync(new(put) { Since = new() })).Trailers.GetValue(WriteTrailer.Key));
        Assert.Equal(2, (await _once.PutAsync(put, Call)).Put.Header.Revision);
    }

    private Task<RpcException> FailureAsync(WriteRequest put) => Assert.ThrowsAsync<RpcException>(() => _once.PutAsync(put, Call).ResponseAsync);

    private WriteRequest Identified(WriteRequest write) => new(write) { Id = ByteString.CopyFrom(Guid.NewGuid().ToByteArray()), Since = _since };
}
