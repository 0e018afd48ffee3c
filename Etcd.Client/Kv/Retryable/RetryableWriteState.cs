using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Oncepb;
using Etcd.Protocol.Testing;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>
/// A put, delete or transaction that is applied at most once, however often it is sent (once.proto). Uses etcd's plain method where the
/// retryable one is not supported.
/// Invariant: while an attempt is in doubt, all further attempts send the same request, and all failures have OutcomeUnknown.
/// </summary>
internal sealed class RetryableWriteState<TRequest, TResponse>(
    WriteMethod<TRequest, TResponse> method, TRequest request, RecentLogPosition recent, PositionRefresher refresher, DateTime deadline,
    CancellationToken cancellation)
    : CallState<TResponse>(method.Plain.Operation, repeatable: false, deadline)
    where TRequest : class
    where TResponse : class
{
    private const int IdBytes = 16;

    // A member that lags far behind has only stale positions, but can still forward a plain write.
    private const int PositionsMax = 3;

    private Step _step;
    private WriteRequest? _sent;

    // The failure of the first attempt that may have been applied.
    private EtcdException? _doubt;
    private List<Endpoint>? _failedQueries;

    private enum Step
    {
        SignIn,
        Position,
        Retryable,
        Plain,
    }

    public override bool LeavesHungEndpoint => true;

    public override bool PrefersLeader => true;

    public override object Request => request;

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    public override async ValueTask<TResponse> SendAsync(Endpoint endpoint, CallOptions options)
    {
        for (int i = 0; i < PositionsMax && (_doubt is not null || await TryPrepareAsync(endpoint, options).ConfigureAwait(false)); i++)
        {
            _step = Step.Retryable;
            try
            {
                WriteResponse response =
                    await endpoint.Invoker.AsyncUnaryCall(method.Retryable, null, options, _sent!).ResponseAsync.ConfigureAwait(false);
                recent.Set(response.Position);
                refresher.OnWritten(endpoint, options.Headers);
                endpoint.IsLeader = response.IsLeader;
                return method.Unwrap(response) ?? throw new RpcException(new Status(StatusCode.Internal, "The response has no result."));
            }
            catch (RpcException e) when (_doubt is null)
            {
                EtcdException failure = ErrorMapper.Map(e, endpoint.Address.Text, changes: true);
                if (IsTooLarge(failure))
                    break;
                if (!TryNoteRefusal(failure, endpoint.RetryableWrites))
                    throw;
            }
        }

        return await SendPlainAsync(endpoint, options).ConfigureAwait(false);
    }

    protected override EtcdException Interpret(EtcdException failure)
    {
        Step step = _step;
        _step = Step.SignIn;
        return step switch
        {
            Step.SignIn when _doubt is not null => InDoubt(failure, failure.IsTransient ? RetryAdvice.Always : RetryAdvice.No),
            Step.Position => ErrorMapper.Make(Failure.Of(failure) with
            {
                Advice = failure.Advice == RetryAdvice.IfRepeatable ? RetryAdvice.Always : failure.Advice,
                OutcomeUnknown = false,
            }),
            Step.Retryable => InterpretRetryable(failure, LastEndpoint!),
            _ => failure,
        };
    }

    // The write may fit without its id and position.
    private static bool IsTooLarge(EtcdException failure) => failure.Trailer is null
        && failure is { ErrorId: EtcdErrorId.RequestTooLarge } or { ErrorId: null, Code: StatusCode.ResourceExhausted, OutcomeUnknown: false };

    /// <summary>Returns true if the attempt had no effect, and another position or the plain method may succeed.</summary>
    private static bool TryNoteRefusal(EtcdException failure, RetryableWriteSupport support)
    {
        switch (failure.Trailer)
        {
            case WriteTrailer.Stale:
                support.Unconfirm();
                return true;
            case WriteTrailer.Unsupported:
                support.MissingAtLeader();
                return true;
            // gRPC's codes for HTTP 404, 403 and 401. Others do not prove that a proxy has not forwarded the request.
            case null when failure is { ErrorId: null, Code: StatusCode.Unimplemented or StatusCode.PermissionDenied or StatusCode.Unauthenticated }:
                support.MissingAtEndpoint();
                return true;
            default:
                return false;
        }
    }

    /// <summary>Creates a request with a new id. Returns false if the endpoint needs the plain method.</summary>
    private async ValueTask<bool> TryPrepareAsync(Endpoint endpoint, CallOptions options)
    {
        if (endpoint.RetryableWrites.IsMissing)
            return false;
        LogPosition? since = endpoint.RetryableWrites.IsConfirmed ? recent.Value : null;
        since ??= await QueryPositionAsync(endpoint, options).ConfigureAwait(false);
        if (since is null)
            return false;
        _failedQueries?.Remove(endpoint);
        _sent = method.Wrap(request);
        _sent.Id = UnsafeByteOperations.UnsafeWrap(RandomNumberGenerator.GetBytes(IdBytes));
        _sent.Since = since;
        return true;
    }

    private async Task<LogPosition?> QueryPositionAsync(Endpoint endpoint, CallOptions options)
    {
        _step = Step.Position;
        Task<(LogPosition?, EtcdException?)> query = endpoint.RetryableWrites.QueryAsync(recent, options.Headers);
        var left = TimeSpan.FromTicks(Math.Clamp((Deadline - endpoint.Time.DeadlineNow).Ticks, 0, TimeSpan.TicksPerDay));
        await ((Task)query).WaitAsync(left, endpoint.Time.ForDeadlines, options.CancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (options.CancellationToken.IsCancellationRequested)
            throw new RpcException(Status.DefaultCancelled);
        if (!query.IsCompleted)
            throw new RpcException(new Status(StatusCode.DeadlineExceeded, ""));

        (LogPosition? position, EtcdException? failure) = await query.ConfigureAwait(false);
        if (failure is null)
            return position;
        if (failure is { ErrorId: null, Advice: RetryAdvice.IfRepeatable })
        {
            // Either the member is failing, or this is how a proxy refuses an unknown method. If the method has worked before, assume a
            // failing member the first time.
            _failedQueries ??= [];
            bool isFirst = !_failedQueries.Contains(endpoint);
            if (isFirst)
                _failedQueries.Add(endpoint);
            if (!isFirst || !recent.WasEverSet)
                return null;
        }

        // A copy, because concurrent writes share the query.
        throw ErrorMapper.Make(Failure.Of(failure));
    }

    private async Task<TResponse> SendPlainAsync(Endpoint endpoint, CallOptions options)
    {
        _step = Step.Plain;
        endpoint.IsLeader = false;
        // A plain write cannot be resent, so its best chance is to keep waiting, even for a hung member.
        TResponse response = await endpoint.Invoker
            .AsyncUnaryCall(method.Plain.Method, null, options.WithCancellationToken(cancellation), request).ResponseAsync.ConfigureAwait(false);
        if (_failedQueries?.Contains(endpoint) == true)
            endpoint.RetryableWrites.InferMissing();
        return response;
    }

    private EtcdException InterpretRetryable(EtcdException failure, Endpoint endpoint)
    {
        string? trailer = failure.Trailer;
        if (trailer == WriteTrailer.Final)
        {
            _doubt = null;
            return failure;
        }

        // Another server or proxy may have taken over the address.
        if (failure.ErrorId is null)
            endpoint.RetryableWrites.Unconfirm();
        if (_doubt is null && !failure.OutcomeUnknown && trailer is null)
            return failure;
        if (trailer == WriteTrailer.Lost)
            failure = ErrorMapper.Make(Failure.Of(failure) with { Code = StatusCode.Unavailable, IsTransient = true });
        _doubt ??= failure;
        return InDoubt(failure, failure switch
        {
            _ when trailer is not null => RetryAdvice.Elsewhere,
            _ when ErrorMapper.IsResponseTooLarge(failure) => RetryAdvice.No,
            // Once a member has reported that it cannot know the result, do not wait for a member that is down: results are kept only in
            // memory.
            { ErrorId: null, Advice: RetryAdvice.Always } when WasRefused => RetryAdvice.Elsewhere,
            { Advice: RetryAdvice.AfterPause } => RetryAdvice.AfterPause,
            { IsTransient: true, Advice: not RetryAdvice.Elsewhere } => RetryAdvice.Always,
            { Advice: RetryAdvice.WithNewToken } => RetryAdvice.WithNewToken,
            _ => RetryAdvice.Elsewhere,
        });
    }

    // Reports the attempt that is in doubt: a retry's error, such as "no leader", would suggest that nothing was applied.
    private EtcdException InDoubt(EtcdException failure, RetryAdvice advice)
    {
        Failure reported = failure == _doubt || failure is EtcdTimeoutException
            ? Failure.Of(failure)
            : Failure.Of(_doubt!) with { Message = $"{_doubt!.Message} A retry failed: {failure.Message}", Limit = failure.Limit, RetryAfter = failure.RetryAfter };
        return ErrorMapper.Make(reported with { Advice = advice, OutcomeUnknown = true });
    }
}
