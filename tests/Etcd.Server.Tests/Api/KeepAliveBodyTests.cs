using System.IO.Pipelines;
using Etcd.Server.Api.Calls;
using Etcd.Server.Api.Gateway;
using Etcd.Server.Tests.Clusters;
using Grpc.AspNetCore.Server;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Etcd.Server.Tests.Api;

public sealed class KeepAliveBodyTests
{
    [Fact]
    public async Task A_reset_ends_the_requests_without_an_exception_and_cancels_the_call()
    {
        CancellationToken token = TestContext.Current.CancellationToken;
        var pipe = new Pipe();
        var call = new CallFeature(new TestCall(token));
        var http = new DefaultHttpContext();
        http.Features.Set<IRequestBodyPipeFeature>(new InnerRequestBody(pipe.Reader));
        http.Features.Set<IServerCallContextFeature>(call);
        var body = new KeepAliveBody(http);
        Task<ReadResult> reading = body.ReadAsync(token).AsTask();

        await pipe.Writer.CompleteAsync(new IOException("reset"));

        ReadResult end = await reading;
        body.AdvanceTo(end.Buffer.End);
        Assert.True(end is { IsCompleted: true, Buffer.IsEmpty: true });
        Assert.Equal(StatusCode.Cancelled, call.ServerCallContext.Status.StatusCode);
    }

    [Fact]
    public async Task The_end_of_the_requests_can_be_consumed_after_a_reset()
    {
        var pipe = new Pipe();
        var http = new DefaultHttpContext();
        http.Features.Set<IRequestBodyPipeFeature>(new InnerRequestBody(pipe.Reader));
        var body = new KeepAliveBody(http);
        await pipe.Writer.CompleteAsync();
        ReadResult end = await body.ReadAsync(TestContext.Current.CancellationToken);

        await pipe.Reader.CompleteAsync();

        Assert.True(end.IsCompleted);
        Assert.Null(Record.Exception(() => body.AdvanceTo(end.Buffer.End)));
    }

    private sealed record CallFeature(ServerCallContext ServerCallContext) : IServerCallContextFeature;
}
