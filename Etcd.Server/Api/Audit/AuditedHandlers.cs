using Grpc.AspNetCore.Server.Model;
using Grpc.Core;

namespace Etcd.Server.Api.Audit;

/// <summary>
/// Wraps a gRPC handler when it is bound, so that the audit log sees how each call ends. Without an audit log, the handler is bound as it
/// is. The gateway calls the same handlers. An interceptor would cost a service scope per call.
/// </summary>
internal static class AuditedHandlers
{
    public static UnaryServerMethod<TService, TRequest, TResponse> Unary<TService, TRequest, TResponse>(
        this AuditLogger? audit, UnaryServerMethod<TService, TRequest, TResponse> serve) => audit is null
        ? serve
        : (service, request, call) => ObserveAsync(audit, call, request, () => serve(service, request, call));

    public static ClientStreamingServerMethod<TService, object, object> ClientStream<TService>(
        this AuditLogger? audit, ClientStreamingServerMethod<TService, object, object> serve) => audit is null
        ? serve
        : (service, requests, call) => ObserveAsync(audit, call, null, () => serve(service, requests, call));

    public static ServerStreamingServerMethod<TService, TRequest, TResponse> ServerStream<TService, TRequest, TResponse>(
        this AuditLogger? audit, ServerStreamingServerMethod<TService, TRequest, TResponse> serve) => audit is null
        ? serve
        : (service, request, responses, call) => ObserveAsync(audit, call, request, () => EndAsync(serve(service, request, responses, call)));

    public static DuplexStreamingServerMethod<TService, object, object> Duplex<TService>(
        this AuditLogger? audit, DuplexStreamingServerMethod<TService, object, object> serve) => audit is null
        ? serve
        : (service, requests, responses, call) => ObserveAsync(audit, call, null, () => EndAsync(serve(service, requests, responses, call)));

    private static async Task<TResponse> ObserveAsync<TResponse>(AuditLogger audit, ServerCallContext call, object? request, Func<Task<TResponse>> serve)
    {
        TResponse response;
        try
        {
            response = await serve();
        }
        catch (Exception e)
        {
            audit.CallFailed(call, request, e);
            throw;
        }

        audit.CallSucceeded(call, request, response);
        return response;
    }

    private static async Task<object?> EndAsync(Task stream)
    {
        await stream;
        return null;
    }
}
