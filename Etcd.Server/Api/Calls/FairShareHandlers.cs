using Etcd.Protocol.Wire;
using Etcd.Server.Admission;
using Etcd.Server.Admission.Calls;
using Grpc.Core;

namespace Etcd.Server.Api.Calls;

/// <summary>
/// Wraps a gRPC handler when it is bound, so that each call first acquires a fair-share slot (<see cref="FairSharePolicy"/>). The request has
/// been read by then: a call that waited earlier would hold its connection's flow control window. The slot is released when the call
/// ends, or by <see cref="Reservation.ReleaseStep"/>.
/// </summary>
internal static class FairShareHandlers
{
    public static UnaryServerMethod<TRequest, TResponse> WithFairShare<TRequest, TResponse>(
        this AdmissionControl admission, FairShareRule? rule, UnaryServerMethod<TRequest, TResponse> serve)
        where TRequest : class
        where TResponse : class => rule is null
        ? serve
        : (request, call) => Take(admission, rule, request, call) is { } turn ? AfterAsync(turn, serve, request, call) : serve(request, call);

    public static ServerStreamingServerMethod<TRequest, TResponse> StreamWithFairShare<TRequest, TResponse>(
        this AdmissionControl admission, FairShareRule? rule, ServerStreamingServerMethod<TRequest, TResponse> serve)
        where TRequest : class
        where TResponse : class => rule is null ? serve : async (request, responses, call) =>
        {
            await (Take(admission, rule, request, call) ?? Task.CompletedTask);
            await serve(request, responses, call);
        };

    private static Task? Take(AdmissionControl admission, FairShareRule rule, object request, ServerCallContext call)
    {
        try
        {
            (WorkKind kind, int bytes) = rule(request);
            return admission.AcquireFairShareSlot(call.Memory(), kind, bytes, call.CancellationToken);
        }
        catch (ProtoFormatException)
        {
            // The service reports the malformed request, in the order of etcd's checks.
            return admission.AcquireFairShareSlot(call.Memory(), WorkKind.Read, 0, call.CancellationToken);
        }
    }

    private static async Task<TResponse> AfterAsync<TRequest, TResponse>(
        Task turn, UnaryServerMethod<TRequest, TResponse> serve, TRequest request, ServerCallContext call)
        where TRequest : class
        where TResponse : class
    {
        await turn;
        return await serve(request, call);
    }
}
