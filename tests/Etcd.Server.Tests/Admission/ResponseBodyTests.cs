using System.IO.Pipelines;
using Etcd.Server.Admission.Calls;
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

    private sealed class PipedResponse(PipeWriter writer) : StreamResponseBodyFeature(Stream.Null), IHttpResponseBodyFeature
    {
        PipeWriter IHttpResponseBodyFeature.Writer => writer;
    }
}
