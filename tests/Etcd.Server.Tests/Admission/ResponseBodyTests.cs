using System.Buffers;
using System.IO.Pipelines;
using Etcd.Server.Admission.Calls;
using Etcd.Server.Tests.Api;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Etcd.Server.Tests.Admission;

public sealed class ResponseBodyTests
{
    [Fact]
    public async Task A_stream_fails_once_its_client_is_gone_even_before_its_call_is_cancelled()
    {
        var pipe = new Pipe();
        var http = new DefaultHttpContext();
        http.Features.Set<IHttpResponseBodyFeature>(new PipedResponse(pipe.Writer));
        var body = ResponseBody.Install(http, memory: null, windowBytes: 0);
        await pipe.Reader.CompleteAsync();

        Assert.True((await body.WriteAsync(new byte[1 << 20], TestContext.Current.CancellationToken)).IsCompleted);
        await Assert.ThrowsAsync<IOException>(async () => await body.WriteAsync(new byte[1 << 20], TestContext.Current.CancellationToken));
    }

    [Theory]
    [InlineData(MethodType.Unary, true, 8)]
    [InlineData(MethodType.DuplexStreaming, true, 8)]
    [InlineData(MethodType.Unary, false, 2)]
    [InlineData(MethodType.ServerStreaming, false, 7)]
    [InlineData(MethodType.DuplexStreaming, false, 7)]
    [InlineData(null, false, null)]
    public async Task A_call_is_reset_exactly_if_it_ends_within_a_message(MethodType? method, bool atDeadline, int? code)
    {
        byte[] messages = [.. ApiHost.Frame(new byte[300]), .. ApiHost.Frame([]), .. ApiHost.Frame([1, 2])];
        for (int length = 0; length <= messages.Length; length++)
        {
            (HttpContext http, PipedResponse response, ResponseBody body) = Begin(new Pipe(), method, atDeadline);
            foreach (byte[] piece in messages[..length].Chunk(3))
                await body.WriteAsync(piece, TestContext.Current.CancellationToken);

            if (atDeadline)
                await http.Response.CompleteAsync();
            body.End();

            bool isWhole = length is 0 or 305 or 310 or 317;
            Assert.Equal((isWhole ? null : code, isWhole && atDeadline), (response.ResetCode, response.IsComplete));
        }
    }

    [Fact]
    public async Task A_deadline_resets_a_long_message_that_was_written_whole_but_waits_for_its_client()
    {
        var pipe = new Pipe();
        (HttpContext http, PipedResponse response, ResponseBody body) = Begin(pipe, MethodType.Unary, hasDeadline: true);
        body.Write(ApiHost.Frame(new byte[1 << 20]));
        ValueTask<FlushResult> flush = body.FlushAsync(TestContext.Current.CancellationToken);

        await http.Response.CompleteAsync();

        Assert.Equal((8, false), (response.ResetCode, response.IsComplete));
        await pipe.Reader.CompleteAsync();
        await flush;
    }

    private static (HttpContext Http, PipedResponse Response, ResponseBody Body) Begin(Pipe pipe, MethodType? method, bool hasDeadline)
    {
        var http = new DefaultHttpContext();
        var response = new PipedResponse(pipe.Writer);
        http.Features.Set<IHttpResponseBodyFeature>(response);
        http.Features.Set<IHttpResetFeature>(response);
        if (hasDeadline)
            http.Request.Headers.GrpcTimeout = "1H";

        return (http, response, ResponseBody.Install(http, memory: null, windowBytes: 0, method));
    }

    private sealed class PipedResponse(PipeWriter writer) : StreamResponseBodyFeature(Stream.Null), IHttpResponseBodyFeature, IHttpResetFeature
    {
        public int? ResetCode { get; private set; }

        public bool IsComplete { get; private set; }

        PipeWriter IHttpResponseBodyFeature.Writer => writer;

        public void Reset(int errorCode) => ResetCode = errorCode;

        public override Task CompleteAsync()
        {
            IsComplete = true;
            return Task.CompletedTask;
        }
    }
}
