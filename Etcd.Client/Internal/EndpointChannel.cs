using Grpc.Core;
using Grpc.Net.Client;

namespace Etcd.Client;

/// <summary>An endpoint's two call invokers. They share their connections.</summary>
/// <param name="calls">The channel for calls with a single request. It owns the connections.</param>
/// <param name="streams">The channel for calls that stream requests.</param>
/// <param name="traffic">What the connections have received.</param>
internal sealed class EndpointChannel(GrpcChannel calls, GrpcChannel streams, InboundTraffic traffic) : IDisposable
{
    /// <summary>For calls with a single request.</summary>
    public CallInvoker Calls { get; } = calls.CreateCallInvoker();

    /// <summary>For calls that stream requests.</summary>
    public CallInvoker Streams { get; } = streams.CreateCallInvoker();

    public InboundTraffic Traffic => traffic;

    public void Dispose()
    {
        streams.Dispose();
        calls.Dispose();
    }
}
