using Grpc.Core;
using Polly;

namespace Etcd.Client;

/// <summary>The state of a call that is being retried: the endpoints tried and the last failure.</summary>
internal abstract class CallState(string operation, bool repeatable, DateTime deadline)
{
    public static readonly ResiliencePropertyKey<CallState> Key = new("etcd.call");

    // A member that keeps refusing fresh tokens will not accept the next one either.
    private const int NewTokensMax = 3;

    // The endpoints that have refused this call, and would refuse it again.
    private List<Endpoint>? _refusing;

    private int _newTokens;

    // The last failure other than a timeout.
    private EtcdException? _reason;

    public string Operation { get; } = operation;

    /// <summary>The request, if it has keys that a denial should name.</summary>
    public virtual object? Request => null;

    public bool Repeatable { get; } = repeatable;

    /// <summary>Whether an attempt is cancelled when its endpoint hangs.</summary>
    public virtual bool LeavesHungEndpoint => Repeatable;

    /// <summary>Whether the call should go to the leader, if that is as near as any other member.</summary>
    public virtual bool PrefersLeader => false;

    public DateTime Deadline { get; } = deadline;

    public List<Endpoint> Tried { get; } = [];

    public int Attempts { get; set; }

    public int Pauses { get; set; }

    /// <summary>Whether the delay required after a refusal would exceed the deadline.</summary>
    public bool IsOutOfTime { get; set; }

    public EtcdException? LastFailure { get; private set; }

    /// <summary>
    /// Whether the next attempt is the first with a new token. A member forgets its tokens when it restarts, so the refusal says nothing
    /// about the credentials, and must not be the call's result if its time runs out.
    /// </summary>
    public bool IsRenewingToken { get; private set; }

    /// <summary>Whether a member may have carried out an attempt that failed.</summary>
    protected bool MayHaveArrived { get; private set; }

    /// <summary>Whether an endpoint has refused the call permanently.</summary>
    protected bool WasRefused => _refusing is not null;

    public Endpoint? LastEndpoint { get; set; }

    /// <summary>Notes the failure of an attempt.</summary>
    /// <returns>The failure, to which a timeout adds the reason of earlier attempts.</returns>
    public EtcdException Failed(EtcdException failure)
    {
        failure = Interpret(failure);
        MayHaveArrived |= failure.Advice == RetryAdvice.IfRepeatable;
        if (failure.Advice == RetryAdvice.Elsewhere && LastEndpoint is not null)
            (_refusing ??= []).Add(LastEndpoint);
        if (failure is not EtcdTimeoutException)
            _reason = failure;
        else if (_reason is not null)
            failure = ErrorMapper.TimedOut(failure, _reason);
        return LastFailure = failure;
    }

    /// <summary>Whether this call may be retried after the failure.</summary>
    public bool MayRetry(Exception? exception, TokenSource tokens, EndpointPool pool, DateTime now)
    {
        if (exception is not EtcdException failure)
            return false;
        IsRenewingToken = failure is EtcdAuthException { Advice: RetryAdvice.WithNewToken } && tokens.CanRenew && _newTokens == 0;
        if (IsRenewingToken)
            return MayRenew(failure, canRenewToken: true);
        if (now >= Deadline)
            return false;
        return failure.Advice switch
        {
            RetryAdvice.Always => true,
            RetryAdvice.AfterPause => !IsOutOfTime,
            RetryAdvice.IfRepeatable => Repeatable,
            RetryAdvice.Elsewhere => pool.HasOtherThan(_refusing ?? []),
            RetryAdvice.WithNewToken => tokens.IsTemporary(failure) || MayRenew(failure, tokens.CanRenew),
            _ => false,
        };
    }

    /// <summary>The deadline of this attempt.</summary>
    public DateTime AttemptDeadline(TimeSpan attemptTimeout, int endpoints, DateTime now)
    {
        if (!Repeatable || endpoints < 2 || attemptTimeout == Timeout.InfiniteTimeSpan)
            return Deadline;
        DateTime end = now + attemptTimeout * Math.Pow(2, Math.Min(Attempts, 10));
        return end < Deadline ? end : Deadline;
    }

    /// <summary>Converts an attempt's failure into the failure of the whole call.</summary>
    protected virtual EtcdException Interpret(EtcdException failure) => failure;

    // A member of etcd also returns AuthOldRevision if it is behind a JWT, so another attempt with the same token may succeed.
    private bool MayRenew(EtcdException failure, bool canRenewToken) =>
        (canRenewToken || failure.ErrorId == Protocol.Errors.EtcdErrorId.AuthOldRevision) && ++_newTokens <= NewTokensMax;
}

/// <summary>A call with a single response.</summary>
internal abstract class CallState<TResponse>(string operation, bool repeatable, DateTime deadline)
    : CallState(operation, repeatable, deadline)
{
    /// <summary>Sends the request once. Throws gRPC's exceptions.</summary>
    public abstract ValueTask<TResponse> SendAsync(Endpoint endpoint, CallOptions options);
}

/// <summary>A unary call.</summary>
internal sealed class UnaryCallState<TRequest, TResponse>(Rpc<TRequest, TResponse> rpc, TRequest request, DateTime deadline)
    : CallState<TResponse>(rpc.Operation, rpc.Repeatable, deadline)
    where TRequest : class
    where TResponse : class
{
    public override object Request => request;

    public override ValueTask<TResponse> SendAsync(Endpoint endpoint, CallOptions options) =>
        new(endpoint.Invoker.AsyncUnaryCall(rpc.Method, null, options, request).ResponseAsync);
}
