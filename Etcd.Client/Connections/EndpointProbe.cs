using System.Diagnostics;
using Etcd.Protocol.Testing;
using Google.Protobuf.WellKnownTypes;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>Tests an endpoint with a call instead of an HTTP/2 ping: etcd closes connections that ping more often than every 5 seconds.</summary>
internal static class EndpointProbe
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);

    /// <summary>Whether the server responds, even with an error. Never throws.</summary>
    public static async Task<bool> RespondsAsync(Endpoint endpoint)
    {
        if (!endpoint.TryEnter())
            return false;
        try
        {
            using var root = new Activity(UntracedProbes.Root);
            root.Start();
            var call = new CallOptions(deadline: endpoint.Time.DeadlineNow + Timeout);
            await endpoint.Invoker.AsyncUnaryCall(RpcMethods.HealthCheck, null, call, new Empty()).ResponseAsync.ConfigureAwait(false);
            return true;
        }
        catch (Exception e)
        {
            return e is RpcException { StatusCode: not StatusCode.DeadlineExceeded, Status.DebugException: null };
        }
        finally
        {
            endpoint.Leave();
        }
    }
}
