using Grpc.Core;

namespace Etcd.Server.Tests.Api;

/// <summary>A call without a connection, for tests that call a service themselves.</summary>
internal sealed class FakeCallContext(CancellationToken cancellation) : ServerCallContext
{
    protected override IDictionary<object, object> UserStateCore { get; } = HttpCall.WithMemory();

    protected override string MethodCore => "Watch";

    protected override string HostCore => "";

    protected override string PeerCore => "";

    protected override DateTime DeadlineCore => DateTime.MaxValue;

    protected override Grpc.Core.Metadata RequestHeadersCore { get; } = [];

    protected override CancellationToken CancellationTokenCore => cancellation;

    protected override Grpc.Core.Metadata ResponseTrailersCore { get; } = [];

    protected override Status StatusCore { get; set; }

    protected override WriteOptions? WriteOptionsCore { get; set; }

    protected override AuthContext AuthContextCore { get; } = new(null, []);

    protected override ContextPropagationToken CreatePropagationTokenCore(ContextPropagationOptions? options) =>
        throw new NotSupportedException();

    protected override Task WriteResponseHeadersAsyncCore(Grpc.Core.Metadata responseHeaders) => Task.CompletedTask;
}
