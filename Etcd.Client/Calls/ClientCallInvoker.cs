using Etcd.Protocol.Testing;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>
/// Runs the calls of generated gRPC clients over the connections of an <see cref="EtcdClient"/>. Unary calls are retried by
/// that client's rules, and a stream ends with its connection. The client's own headers are sent.
/// </summary>
/// <param name="connection">The connections.</param>
/// <param name="endpoint">The endpoint to call; null for any.</param>
internal sealed class ClientCallInvoker(EtcdConnection connection, string? endpoint) : CallInvoker
{
    public override TResponse BlockingUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request) =>
        CallAsync(method, options, request, options.CancellationToken).GetAwaiter().GetResult();

    public override AsyncUnaryCall<TResponse> AsyncUnaryCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request)
    {
        // The source has neither a timer nor a wait handle, so it need not be disposed of. Most callers do not dispose of the call
        // either.
        var disposal = new CancellationTokenSource();
        Task<TResponse> response = CallAsync(method, options, request, disposal);
        return new AsyncUnaryCall<TResponse>(
            response, _ => HeadersAfter(response), _ => StatusOf(response), static _ => [], static d => ((CancellationTokenSource)d).Cancel(), disposal);
    }

    public override AsyncServerStreamingCall<TResponse> AsyncServerStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options, TRequest request)
    {
        var stream = new ClientCallStream<TRequest, TResponse>(connection, endpoint, options, (target, callOptions) =>
        {
            AsyncServerStreamingCall<TResponse> call = target.Invoker.AsyncServerStreamingCall(method, null, callOptions, request);
            return (null, call.ResponseStream, call);
        });
        return new AsyncServerStreamingCall<TResponse>(stream, _ => stream.WaitForOpeningAsync(), _ => stream.Status, static _ => [], _ => stream.Dispose(), stream);
    }

    public override AsyncDuplexStreamingCall<TRequest, TResponse> AsyncDuplexStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options)
    {
        var stream = new ClientCallStream<TRequest, TResponse>(connection, endpoint, options, (target, callOptions) =>
        {
            AsyncDuplexStreamingCall<TRequest, TResponse> call = target.Streams.AsyncDuplexStreamingCall(method, null, callOptions);
            return (call.RequestStream, call.ResponseStream, call);
        });
        return new AsyncDuplexStreamingCall<TRequest, TResponse>(
            stream, stream, _ => stream.WaitForOpeningAsync(), _ => stream.Status, static _ => [], _ => stream.Dispose(), stream);
    }

    /// <summary>Not supported: etcd has no client-streaming method.</summary>
    public override AsyncClientStreamingCall<TRequest, TResponse> AsyncClientStreamingCall<TRequest, TResponse>(
        Method<TRequest, TResponse> method, string? host, CallOptions options) =>
        throw new NotSupportedException("No method of etcd takes a stream and returns a single response.");

    private async Task<TResponse> CallAsync<TRequest, TResponse>(
        Method<TRequest, TResponse> method, CallOptions options, TRequest request, CancellationTokenSource disposal)
        where TRequest : class
        where TResponse : class
    {
        CancellationTokenRegistration registration = options.CancellationToken.UnsafeRegister(static d => ((CancellationTokenSource)d!).Cancel(), disposal);
        try
        {
            return await CallAsync(method, options, request, disposal.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (options.CancellationToken.IsCancellationRequested)
        {
            // Rethrow with the caller's token, because callers use the token to tell who has canceled.
            throw new OperationCanceledException(e.Message, e, options.CancellationToken);
        }
        finally
        {
            registration.Unregister();
        }
    }

    private async Task<TResponse> CallAsync<TRequest, TResponse>(
        Method<TRequest, TResponse> method, CallOptions options, TRequest request, CancellationToken cancellation)
        where TRequest : class
        where TResponse : class
    {
        if (options.Headers is { Count: > 0 })
            throw new NotSupportedException("The client sets the headers of its calls itself.");

        var rpc = Rpc.Of(method);
        EtcdCallOptions? callOptions = options.Deadline is { } deadline ? new EtcdCallOptions { Timeout = TimeLeft(deadline) } : null;
        return endpoint is null
            ? await connection.CallExecutor.CallAsync(rpc, request, callOptions, cancellation).ConfigureAwait(false)
            : await connection.CallExecutor.CallAtAsync(endpoint, rpc, request, callOptions, cancellation).ConfigureAwait(false);
    }

    private TimeSpan TimeLeft(DateTime deadline)
    {
        if (deadline == DateTime.MaxValue)
            return Timeout.InfiniteTimeSpan;

        TimeSpan left = deadline.ToUniversalTime() - connection.Time.DeadlineNow;
        return left > TimeSpan.Zero ? left : TimeSpan.FromTicks(1);
    }

    private static async Task<Metadata> HeadersAfter(Task response)
    {
        await response.ConfigureAwait(false);
        return [];
    }

    private static Status StatusOf(Task response) => response.Status switch
    {
        TaskStatus.RanToCompletion => Status.DefaultSuccess,
        TaskStatus.Faulted => response.Exception!.InnerException is EtcdException e ? new Status(e.Code, e.MessageWithoutKeys) : new Status(StatusCode.Unknown, response.Exception.InnerException!.Message),
        TaskStatus.Canceled => Status.DefaultCancelled,
        _ => throw new InvalidOperationException("The call has not ended."),
    };
}
