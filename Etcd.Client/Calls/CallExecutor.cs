using System.Diagnostics;
using System.Runtime.CompilerServices;
using Etcd.Protocol.Errors;
using Etcd.Protocol.Testing;
using Etcd.Protocol.Threading;
using Grpc.Core;
using Microsoft.Extensions.Logging;
using Polly;
using Polly.Retry;

namespace Etcd.Client;

/// <summary>
/// Executes calls: picks endpoints, retries by the rules of Go's clientv3, renews the token, enforces the deadline, maps
/// failures and records metrics. The first attempt bypasses Polly, because nearly all calls need no retry. Safe for concurrent
/// use.
/// </summary>
internal sealed class CallExecutor
{
    private readonly EndpointPool _pool;
    private readonly TokenSource _tokens;
    private readonly EtcdClientOptions _options;
    private readonly ILogger _log;
    private readonly ClusterAvailability _contact;
    private readonly RecentLogPosition _position;
    private readonly PositionRefresher _refresher;

    public CallExecutor(EndpointPool pool, TokenSource tokens, EtcdClientOptions options, ClusterAvailability contact, ILogger log)
    {
        _pool = pool;
        _tokens = tokens;
        _options = options;
        _contact = contact;
        _log = log;
        _position = new RecentLogPosition(options.TimeProvider);
        _refresher = new PositionRefresher(_position, options.TimeProvider);
    }

    // Built on first use: Polly validates its options by reflection, which slows an application's startup. A race only builds it twice.
    private ResiliencePipeline Retries => field ??= _options.Retry.MaxRetries == 0 ? ResiliencePipeline.Empty : BuildRetries(_options);

    private DateTime Now => _options.TimeProvider.DeadlineNow;

    private bool CanFailOver => _pool.Count > 1 && _options.Retry.MaxRetries != 0;

    /// <summary>Runs a unary call and returns the raw response.</summary>
    /// <exception cref="EtcdException">The call failed.</exception>
    /// <exception cref="OperationCanceledException">The token was cancelled.</exception>
    public ValueTask<TResponse> CallAsync<TRequest, TResponse>(
        Rpc<TRequest, TResponse> rpc, TRequest request, EtcdCallOptions? options, CancellationToken cancellation)
        where TRequest : class
        where TResponse : class => CallAsync(rpc, request, options, 0, static (response, _) => response, cancellation);

    /// <summary>
    /// Runs a unary call and converts its response in the same async method. A second async method would cost each call an
    /// allocation and a continuation.
    /// </summary>
    /// <param name="rpc">The method.</param>
    /// <param name="request">The request.</param>
    /// <param name="options">The call's options; null for none.</param>
    /// <param name="prefixLength">The length of the namespace, in bytes, to strip from the keys in the response.</param>
    /// <param name="read">Converts the response, given the prefix length. Pass a static method to avoid an allocation.</param>
    /// <param name="cancellation">Cancels the call.</param>
    /// <exception cref="EtcdException">The call failed.</exception>
    /// <exception cref="OperationCanceledException">The token was cancelled.</exception>
    public async ValueTask<TResult> CallAsync<TRequest, TResponse, TResult>(
        Rpc<TRequest, TResponse> rpc, TRequest request, EtcdCallOptions? options, int prefixLength, Func<TResponse, int, TResult> read,
        CancellationToken cancellation)
        where TRequest : class
        where TResponse : class
    {
        cancellation.ThrowIfCancellationRequested();
        long started = Stopwatch.GetTimestamp();
        using Activity? activity = Telemetry.Start(rpc.Operation);
        DateTime deadline = DeadlineOf(options);
        bool requireLeader = options?.RequireLeader ?? _options.RequireLeader;
        Endpoint? endpoint = null;
        CallHeaders? headers = null;
        EtcdException failure;
        try
        {
            headers = _tokens.Current ?? await HeadersAsync(deadline, cancellation).ConfigureAwait(false);
            endpoint = _pool.Enter(options?.Asked);
            options?.Asked?.Add(endpoint);
            bool several = rpc.Repeatable && _pool.Count > 1 && _options.Retry.AttemptTimeout != Timeout.InfiniteTimeSpan;
            DateTime end = several ? Earlier(deadline, Now + _options.Retry.AttemptTimeout) : deadline;
            using CancellationTokenSource? attempt = rpc.Repeatable && CanFailOver ? endpoint.CancelOnHang(cancellation) : null;
            var callOptions = new CallOptions(headers.For(requireLeader), end, attempt?.Token ?? cancellation);
            TResponse response = await endpoint.Invoker.AsyncUnaryCall(rpc.Method, null, callOptions, request).ResponseAsync.ConfigureAwait(false);
            NoteSuccess(endpoint, hasLeader: requireLeader || !rpc.Repeatable);
            Telemetry.Succeeded(rpc.Operation, endpoint, started, activity);
            return read(response, prefixLength);
        }
        catch (Exception e) when (Translate(e, endpoint, !rpc.Repeatable, cancellation) is { } translated)
        {
            failure = translated as EtcdException ?? throw translated;
        }
        finally
        {
            Leave(endpoint, cancellation);
        }

        NoteFailure(failure, endpoint, headers);
        var state = new UnaryCallState<TRequest, TResponse>(rpc, request, deadline) { LastEndpoint = endpoint, Attempts = 1 };
        state.Failed(failure);
        if (endpoint is not null)
            state.Tried.Add(endpoint);
        return read(await RetryAsync(state, requireLeader, started, activity, cancellation).ConfigureAwait(false), prefixLength);
    }

    /// <summary>As <see cref="CallAsync{TRequest, TResponse, TResult}"/>, for a write that the cluster may be able to deduplicate.</summary>
    public ValueTask<TResult> WriteAsync<TRequest, TResponse, TResult>(
        WriteMethod<TRequest, TResponse> method, TRequest request, EtcdCallOptions? options, int prefixLength,
        Func<TResponse, int, TResult> read, CancellationToken cancellation)
        where TRequest : class
        where TResponse : class => _options.Retry is { ExactlyOnceWrites: true, MaxRetries: > 0 }
        ? WriteOnceAsync(method, request, options, prefixLength, read, cancellation)
        : CallAsync(method.Plain, request, options, prefixLength, read, cancellation);

    /// <summary>As <see cref="CallAsync{TRequest, TResponse}"/>, for other kinds of calls.</summary>
    public async ValueTask<TResponse> RunAsync<TResponse>(
        CallState<TResponse> state, bool requireLeader, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        long started = Stopwatch.GetTimestamp();
        using Activity? activity = Telemetry.Start(state.Operation);
        return await RetryAsync(state, requireLeader, started, activity, cancellation).ConfigureAwait(false);
    }

    /// <summary>Runs a call at the given endpoint only. Retries once if the token is refused, and not otherwise.</summary>
    public async ValueTask<TResponse> CallAtAsync<TRequest, TResponse>(
        string address, Rpc<TRequest, TResponse> rpc, TRequest request, EtcdCallOptions? options, CancellationToken cancellation)
        where TRequest : class
        where TResponse : class
    {
        cancellation.ThrowIfCancellationRequested();
        long started = Stopwatch.GetTimestamp();
        using Activity? activity = Telemetry.Start(rpc.Operation);
        Endpoint endpoint = _pool.EnterAt(address);
        try
        {
            DateTime deadline = DeadlineOf(options);
            for (bool mayRetry = _tokens.CanRenew && _options.Retry.MaxRetries != 0; ; mayRetry = false)
            {
                CallHeaders headers = await HeadersAsync(deadline, cancellation).ConfigureAwait(false);
                var callOptions = new CallOptions(headers.For(options?.RequireLeader ?? _options.RequireLeader), deadline, cancellation);
                try
                {
                    TResponse response =
                        await endpoint.Invoker.AsyncUnaryCall(rpc.Method, null, callOptions, request).ResponseAsync.ConfigureAwait(false);
                    Telemetry.Succeeded(rpc.Operation, endpoint, started, activity);
                    return response;
                }
                catch (RpcException e) when (ErrorMapper.Map(e, address, changes: false) is { Advice: RetryAdvice.WithNewToken } refusal)
                {
                    _tokens.Refused(headers, refusal);
                    if (!mayRetry)
                        throw;
                }
            }
        }
        catch (Exception e) when (Translate(e, endpoint, !rpc.Repeatable, cancellation) is { } translated)
        {
            if (translated is not EtcdException failure)
                throw translated;
            Telemetry.Failed(rpc.Operation, endpoint, started, activity, failure);
            throw Explain(failure, rpc.Operation, request);
        }
        finally
        {
            endpoint.Leave();
        }
    }

    /// <summary>Gets the headers of a call. The wait for a token counts towards its timeout.</summary>
    public async ValueTask<CallHeaders> HeadersAsync(DateTime deadline, CancellationToken cancellation)
    {
        if (_tokens.Current is { } known)
            return known;
        TimeSpan left = deadline - Earlier(Now, deadline);
        using var timeout = new CancellationTokenSource(left.ForTimer(), _options.TimeProvider.ForDeadlines);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation, timeout.Token);
        try
        {
            return await _tokens.GetAsync(limit.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested)
        {
            cancellation.ThrowIfCancellationRequested();
            throw _tokens.SignsIn && _contact.Outage is { } outage ? ErrorMapper.NotSent(outage) : ErrorMapper.TimedOutWithoutToken(_tokens.SignsIn);
        }
    }

    /// <summary>Prepares the headers and options for a stream without a deadline. The caller enters the endpoint.</summary>
    public async ValueTask<(CallHeaders Headers, CallOptions Options)> StreamOptionsAsync(bool requireLeader, CancellationToken cancellation)
    {
        CallHeaders headers = await _tokens.GetAsync(cancellation).ConfigureAwait(false);
        return (headers, new CallOptions(headers.For(requireLeader), cancellationToken: cancellation));
    }

    /// <summary>The deadline of a call with these options.</summary>
    public DateTime DeadlineOf(EtcdCallOptions? options)
    {
        TimeSpan timeout = options?.Timeout ?? _options.Timeout;
        if (!EtcdClientOptions.IsTimeout(timeout))
            throw new ArgumentOutOfRangeException(nameof(options), timeout, "The timeout of a call must be positive, or infinite.");
        DateTime now = Now;
        return timeout == Timeout.InfiniteTimeSpan || timeout >= DateTime.MaxValue - now ? DateTime.MaxValue : now + timeout;
    }

    /// <summary>Names the operation, the user and the keys if the failure is a denial.</summary>
    public EtcdException Explain(EtcdException failure, string operation, object? request) =>
        PermissionDeniedMessages.Explain(failure, operation, request, _options, _tokens.Current?.Token);

    /// <summary>Records that an endpoint has responded.</summary>
    /// <param name="endpoint">The endpoint.</param>
    /// <param name="hasLeader">Whether the response proves that the cluster has a leader, as the response to a write does.</param>
    public void NoteSuccess(Endpoint endpoint, bool hasLeader)
    {
        endpoint.Succeeded();
        _contact.Responded(endpoint, hasLeader);
    }

    /// <summary>Records what a failure says about the endpoint and the token.</summary>
    public void NoteFailure(EtcdException failure, Endpoint? endpoint, CallHeaders? headers)
    {
        if (failure.Advice == RetryAdvice.WithNewToken && headers is not null)
            _tokens.Refused(headers, failure);
        if (failure.IsTransient)
            endpoint?.IsSuspect = true;
        if (IsOfTheMember(failure))
        {
            endpoint?.Failed(isStalled: failure.ErrorId == EtcdErrorId.MemberStalled);
            if (failure is EtcdUnavailableException && !EndedConnection(failure) && _pool.HaveAllFailed)
                _contact.Lost(failure);
        }

        if (endpoint is not null && MayLackQuorum(failure))
            _pool.Reconnect(endpoint);
    }

    /// <summary>
    /// Maps an attempt's exception to <see cref="EtcdException"/>, or to a cancellation if the caller cancelled; null if the exception should pass
    /// unchanged. Never throws, so exception filters can call it.
    /// </summary>
    public static Exception? Translate(Exception exception, Endpoint? endpoint, bool changes, CancellationToken cancellation) => exception switch
    {
        RpcException rpc when IsCancellation(rpc) && cancellation.IsCancellationRequested =>
            new OperationCanceledException(exception.Message, exception, cancellation),
        RpcException rpc when IsCancellation(rpc) && endpoint is { IsHung: true } =>
            ErrorMapper.Hung(endpoint.Address.Text, changes && !endpoint.TryWithdrawRequests()),
        RpcException rpc => Map(rpc, endpoint, changes),
        ObjectDisposedException when endpoint is not null => ErrorMapper.EndpointGone(endpoint.Address.Text, exception),
        EtcdException own => own,
        _ when endpoint is null || cancellation.IsCancellationRequested => null,
        // gRPC does not convert every failure of a stream.
        OperationCanceledException or InvalidDataException => Translate(AsStatus(exception), endpoint, changes, cancellation),
        _ when TransportFailure.Is(exception) => Translate(AsStatus(exception), endpoint, changes, cancellation),
        _ => null,
    };

    private static void Leave(Endpoint? endpoint, CancellationToken cancellation)
    {
        if (cancellation.IsCancellationRequested)
            endpoint?.IsSuspect = true;
        endpoint?.Leave();
    }

    private static bool IsCancellation(RpcException rpc) =>
        rpc.StatusCode == StatusCode.Cancelled || (rpc.Status.DebugException is { } cause && TransportFailure.IsDisposedResponse(cause));

    private static EtcdException Map(RpcException rpc, Endpoint? endpoint, bool changes)
    {
        EtcdException failure = ErrorMapper.Map(rpc, endpoint?.Address.Text, changes);
        return failure.OutcomeUnknown && endpoint?.TryWithdrawRequests() == true
            ? ErrorMapper.Map(rpc, endpoint.Address.Text, changes: false)
            : failure;
    }

    private static bool IsOfTheMember(EtcdException failure) => failure.ErrorId switch
    {
        _ when failure.Advice == RetryAdvice.WithNewToken => false,
        null => (failure.IsTransient || failure.Advice == RetryAdvice.Elsewhere) && failure.Trailer is null,
        EtcdErrorId.NoLeader or EtcdErrorId.Stopped or EtcdErrorId.IssuerUnavailable
            or EtcdErrorId.MemberStalled or EtcdErrorId.NotSupportedForLearner => true,
        _ => false,
    };

    // A member of etcd that has lost its quorum lets most calls time out.
    private static bool MayLackQuorum(EtcdException failure) => failure is EtcdTimeoutException || failure.ErrorId
        is EtcdErrorId.NoLeader or EtcdErrorId.MemberStalled or EtcdErrorId.NotSupportedForLearner
        or EtcdErrorId.Timeout or EtcdErrorId.TimeoutDueToLeaderFail or EtcdErrorId.TimeoutDueToConnectionLost;

    // A connection may be closed during a call just because it was idle or old. The next attempt shows whether the cluster is
    // unavailable.
    private static bool EndedConnection(EtcdException failure) =>
        failure is { Advice: RetryAdvice.IfRepeatable, InnerException: RpcException { Status.DebugException: not null } };

    private static RpcException AsStatus(Exception exception) => new(new Status(StatusCode.Unavailable, exception.Message, exception));

    private static DateTime Earlier(DateTime a, DateTime b) => a < b ? a : b;

    private async ValueTask<TResult> WriteOnceAsync<TRequest, TResponse, TResult>(
        WriteMethod<TRequest, TResponse> method, TRequest request, EtcdCallOptions? options, int prefixLength,
        Func<TResponse, int, TResult> read, CancellationToken cancellation)
        where TRequest : class
        where TResponse : class
    {
        cancellation.ThrowIfCancellationRequested();
        var state = new RetryableWriteState<TRequest, TResponse>(method, request, _position, _refresher, DeadlineOf(options), cancellation);
        long started = Stopwatch.GetTimestamp();
        using Activity? activity = Telemetry.Start(state.Operation);
        bool requireLeader = options?.RequireLeader ?? _options.RequireLeader;
        TResponse response;
        try
        {
            response = await AttemptAsync(state, requireLeader, cancellation).ConfigureAwait(false);
            Telemetry.Succeeded(state.Operation, state.LastEndpoint, started, activity);
        }
        catch (EtcdException)
        {
            response = await RetryAsync(state, requireLeader, started, activity, cancellation).ConfigureAwait(false);
        }

        return read(response, prefixLength);
    }

    private async ValueTask<TResponse> RetryAsync<TResponse>(
        CallState<TResponse> state, bool requireLeader, long started, Activity? activity, CancellationToken cancellation)
    {
        if (state.LastFailure is { } first && (_options.Retry.MaxRetries == 0 || !state.MayRetry(first, _tokens, _pool, Now)))
        {
            Telemetry.Failed(state.Operation, state.LastEndpoint, started, activity, first);
            throw Explain(first, state.Operation, state.Request);
        }

        if (state.LastFailure is not null)
            NoteRetry(state);
        ResilienceContext context = ResilienceContextPool.Shared.Get(cancellation);
        context.Properties.Set(CallState.Key, state);
        try
        {
            TResponse response = await Retries.ExecuteAsync(
                static (context, call) => call.Caller.AttemptAsync(call.State, call.RequireLeader, context.CancellationToken),
                context,
                (Caller: this, State: state, RequireLeader: requireLeader)).ConfigureAwait(false);
            Telemetry.Succeeded(state.Operation, state.LastEndpoint, started, activity);
            return response;
        }
        catch (EtcdException e)
        {
            Telemetry.Failed(state.Operation, state.LastEndpoint, started, activity, e);
            throw;
        }
        finally
        {
            ResilienceContextPool.Shared.Return(context);
        }
    }

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<TResponse> AttemptAsync<TResponse>(CallState<TResponse> state, bool requireLeader, CancellationToken cancellation)
    {
        if (state.LastFailure is { Advice: RetryAdvice.AfterPause } refusal)
            await BackOffAsync(state, refusal, cancellation).ConfigureAwait(false);
        if (state.LastFailure is { } last && Now >= state.Deadline)
            throw state.IsRenewingToken ? ErrorMapper.TimedOutBeforeSignIn(last) : last;
        Endpoint? endpoint = null;
        CallHeaders? headers = null;
        try
        {
            headers = _tokens.Current ?? await HeadersAsync(state.Deadline, cancellation).ConfigureAwait(false);
            endpoint = _pool.Enter(state.Tried, state.PrefersLeader);
            state.LastEndpoint = endpoint;
            state.Tried.Add(endpoint);
            DateTime end = state.AttemptDeadline(_options.Retry.AttemptTimeout, _pool.Count, Now);
            state.Attempts++;
            using CancellationTokenSource? attempt = state.LeavesHungEndpoint && CanFailOver ? endpoint.CancelOnHang(cancellation) : null;
            TResponse response = await state.SendAsync(
                endpoint, new CallOptions(headers.For(requireLeader), end, attempt?.Token ?? cancellation)).ConfigureAwait(false);
            NoteSuccess(endpoint, hasLeader: requireLeader || !state.Repeatable);
            return response;
        }
        catch (Exception e) when (Translate(e, endpoint, !state.Repeatable, cancellation) is { } translated)
        {
            if (translated is EtcdException failure)
            {
                NoteFailure(failure, endpoint, headers);
                translated = Explain(state.Failed(failure), state.Operation, state.Request);
            }

            throw translated;
        }
        finally
        {
            Leave(endpoint, cancellation);
        }
    }

    private ResiliencePipeline BuildRetries(EtcdClientOptions options) =>
        new ResiliencePipelineBuilder { TimeProvider = options.TimeProvider.ForRetries }
            .AddRetry(new RetryStrategyOptions
            {
                MaxRetryAttempts = options.Retry.MaxRetries,
                ShouldHandle = arguments => ValueTask.FromResult(
                    StateOf(arguments.Context).MayRetry(arguments.Outcome.Exception, _tokens, _pool, Now)),
                DelayGenerator = arguments => ValueTask.FromResult<TimeSpan?>(PauseBefore(StateOf(arguments.Context))),
                OnRetry = arguments =>
                {
                    NoteRetry(StateOf(arguments.Context));
                    return default;
                },
            })
            .Build();

    // Waits here because Polly does not delay the first retry. The delay also applies while endpoints are untried, because they all
    // share the overloaded leader.
    private Task BackOffAsync(CallState state, EtcdException refusal, CancellationToken cancellation)
    {
        TimeSpan pause = (refusal.RetryAfter ?? TimeSpan.Zero) + NextBackoff(state);
        state.IsOutOfTime = pause >= state.Deadline - Now;
        return state.IsOutOfTime ? throw refusal : Task.Delay(pause, _options.TimeProvider.ForRetries, cancellation);
    }

    // No pause while an untried endpoint or token is left, and never past the call's deadline.
    private TimeSpan PauseBefore(CallState state)
    {
        if (_pool.HasUntried(state.Tried) || state.IsRenewingToken || state.LastFailure is { Advice: RetryAdvice.AfterPause })
            return TimeSpan.Zero;
        TimeSpan pause = NextBackoff(state);
        TimeSpan left = state.Deadline - Now;
        return left <= TimeSpan.Zero ? TimeSpan.Zero : pause < left ? pause : left;
    }

    private TimeSpan NextBackoff(CallState state) => Backoff.Of(_options.Retry).JitteredAfter(++state.Pauses, _options.TimeProvider);

    private static CallState StateOf(ResilienceContext context) =>
        context.Properties.GetValue(CallState.Key, null!);

    private void NoteRetry(CallState state)
    {
        Telemetry.Retried(state.Operation);
        ClientLog.Retrying(_log, state.Operation, state.LastEndpoint?.Address.Text, state.Attempts, state.LastFailure!.Message);
    }
}
