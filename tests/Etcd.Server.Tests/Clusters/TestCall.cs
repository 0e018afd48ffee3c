using Grpc.Core;

namespace Etcd.Server.Tests.Clusters;

/// <summary>A call without a connection.</summary>
/// <param name="cancellation">The client went away.</param>
/// <param name="headers">What the client sent in front.</param>
internal sealed class TestCall(CancellationToken cancellation, Metadata? headers = null) : ServerCallContext
{
    protected override IDictionary<object, object> UserStateCore { get; } = HttpCall.WithMemory();

    protected override string MethodCore => "";

    protected override string HostCore => "";

    protected override string PeerCore => "";

    protected override DateTime DeadlineCore => DateTime.MaxValue;

    protected override Metadata RequestHeadersCore { get; } = headers ?? [];

    protected override CancellationToken CancellationTokenCore => cancellation;

    protected override Metadata ResponseTrailersCore { get; } = [];

    protected override Status StatusCore { get; set; }

    protected override WriteOptions? WriteOptionsCore { get; set; }

    protected override AuthContext AuthContextCore { get; } = new(null, []);

    public static TestCall With(string? token)
    {
        var call = new TestCall(TestContext.Current.CancellationToken);
        call.GetHttpContext().Request.Headers["token"] = token;
        return call;
    }

    protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
        throw new NotSupportedException();

    protected override Task WriteResponseHeadersAsyncCore(Metadata responseHeaders) => Task.CompletedTask;
}
