using Etcd.Client;
using Etcd.CommandLine.Output;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Etcd.Ctl.Connection;

/// <summary>Logs failed calls on stderr, and refuses oversized requests, both in the wording of etcd's Go client.</summary>
/// <param name="error">Standard error.</param>
/// <param name="endpoints">The endpoints, for the log.</param>
/// <param name="requestBytesMax">The maximum request size.</param>
internal sealed class CallLog(ByteOutput error, string endpoints, long requestBytesMax) : Interceptor
{
    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request, ClientInterceptorContext<TRequest, TResponse> context, AsyncUnaryCallContinuation<TRequest, TResponse> continuation)
    {
        if (request is IMessage message && message.CalculateSize() is var size && size > requestBytesMax)
        {
            string text = $"rpc error: code = ResourceExhausted desc = trying to send message larger than max ({size} vs. {requestBytesMax})";
            LogFailure(context.Method.FullName, text);
            throw new CommandLine.CommandFailedException(CommandLine.ExitCodes.Error, text);
        }

        AsyncUnaryCall<TResponse> call = continuation(request, context);
        return new AsyncUnaryCall<TResponse>(
            WatchAsync(call.ResponseAsync, context.Method.FullName), call.ResponseHeadersAsync, call.GetStatus, call.GetTrailers, call.Dispose);
    }

    private async Task<TResponse> WatchAsync<TResponse>(Task<TResponse> response, string method)
    {
        try
        {
            return await response.ConfigureAwait(false);
        }
        catch (EtcdException e)
        {
            LogFailure(method, ErrorMessages.StatusTextOf(e), e.Limit);
            throw;
        }
    }

    /// <summary>Logs a failed call.</summary>
    /// <param name="method">The gRPC method; empty if it is unknown.</param>
    /// <param name="text">The failure as Go prints a gRPC status.</param>
    /// <param name="limit">The limit at which the call was refused, if the member named one.</param>
    public void LogFailure(string method, string text, string? limit = null) => ToolLog.Write(error, "warn", "retrying of unary invoker failed", logger: "etcd-client", fields: json =>
    {
        json.Text("target", endpoints);
        json.Text("method", method);
        json.Number("attempt", 0L, always: true);
        json.Text("limit", limit ?? "");
        json.Text("error", text);
    });
}
