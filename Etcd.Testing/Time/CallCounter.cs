using Grpc.Core;
using Grpc.Core.Interceptors;

namespace Etcd.Testing.Time;

/// <summary>Counts unary calls until their callers have handled the response. Thread-safe.</summary>
internal sealed class CallCounter : Interceptor
{
    private int _open;

    public bool HasOpenCalls => Volatile.Read(ref _open) != 0;

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        TRequest request, ClientInterceptorContext<TRequest, TResponse> context, AsyncUnaryCallContinuation<TRequest, TResponse> continuation)
    {
        AsyncUnaryCall<TResponse> call;
        Interlocked.Increment(ref _open);
        try
        {
            call = continuation(request, context);
        }
        catch
        {
            Interlocked.Decrement(ref _open);
            throw;
        }

        var response = new TaskCompletionSource<TResponse>();
        _ = call.ResponseAsync.ContinueWith(
            ended =>
            {
                // The caller's continuation runs inline here, so its next call is counted before this one ends.
                response.SetFromTask(ended);
                Interlocked.Decrement(ref _open);
            },
            TaskScheduler.Default);
        return new(response.Task, _ => call.ResponseHeadersAsync, _ => call.GetStatus(), _ => call.GetTrailers(), _ => call.Dispose(), call);
    }
}
