using System.Globalization;
using Etcd.Protocol.Errors;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>
/// Maps gRPC exceptions to <see cref="EtcdException"/>. An etcd error is recognized by its exact text, as the wire carries only a code and a text; a
/// connection failure by the exception behind the status.
/// </summary>
internal static class ErrorMapper
{
    private const string GoStatusPrefix = "rpc error: code = ";
    private const string GoStatusText = " desc = ";

    // Not in etcd's table. Its code is Unavailable so that etcd's clients resume, but the member is healthy.
    private const string SignedOut = "etcdserver: credentials have changed; sign in again";

    // Messages with the code ResourceExhausted. The first two are about requests that no server has processed, the others about
    // responses.
    private const string RequestTooLongForServer = "grpc: received message larger than max";
    private const string RequestTooLongForClient = "Sending message exceeds the maximum configured message size.";
    private const string AnswerTooLongForServer = "grpc: trying to send message larger than max";
    private const string AnswerTooLongForClient = "Received message exceeds the maximum configured message size.";

    /// <summary>
    /// Whether a call failed because its response exceeded the size limit of this client or a proxy. A smaller page may succeed.
    /// </summary>
    public static bool IsResponseTooLarge(EtcdException failure) => failure.InnerException is RpcException { Status.Detail: var detail }
        && (detail == AnswerTooLongForClient || detail.StartsWith(AnswerTooLongForServer, StringComparison.Ordinal));

    /// <summary>Maps the failure of one attempt.</summary>
    /// <param name="exception">What the call threw.</param>
    /// <param name="endpoint">The endpoint that was called.</param>
    /// <param name="changes">Whether the request is a write.</param>
    public static EtcdException Map(RpcException exception, string? endpoint, bool changes)
    {
        Status status = exception.Status;
        if (status.DebugException is InvalidProtocolBufferException unreadable)
            return Unreadable(exception, unreadable, endpoint, changes);
        // The server sees the same deadline and may reset the call before the client's own timer fires.
        if (status.StatusCode != StatusCode.DeadlineExceeded && status.DebugException is { } cause && TransportFailure.Is(cause))
            return Lost(exception, cause, endpoint, changes);
        if (EtcdErrors.TryFromText(status.Detail, out EtcdError? error))
            return AtLimit(FromTable(error, exception, endpoint, changes), exception.Trailers);
        EtcdException other = Other(exception, endpoint, changes);
        return status.Detail == SignedOut ? Make(Failure.Of(other) with { Advice = RetryAdvice.WithNewToken }) : other;
    }

    /// <summary>Maps the reason of a cancelled watch, which may be a gRPC status as Go prints it.</summary>
    public static EtcdException FromReason(string reason, string? endpoint)
    {
        (string text, string? limit) = LimitTrailer.SplitCancelReason(reason);
        if (text.StartsWith(GoStatusPrefix, StringComparison.Ordinal)
            && text.IndexOf(GoStatusText, StringComparison.Ordinal) is > 0 and var at)
        {
            text = text[(at + GoStatusText.Length)..];
        }

        if (!EtcdErrors.TryFromText(text, out EtcdError? error))
            return Make(new Failure { Message = text, Code = StatusCode.Unknown, Endpoint = endpoint });

        // Do not retry: retrying a refused watch would reopen its whole stream, and waiting does not free any watches.
        EtcdException failure = FromTable(error, null, endpoint, changes: false);
        return failure.Advice == RetryAdvice.AfterPause ? Make(Naming(failure, limit) with { Advice = RetryAdvice.No }) : failure;
    }

    /// <summary>Creates the exception for an error from etcd's table.</summary>
    public static EtcdException FromTable(EtcdError error, Exception? cause, string? endpoint, bool changes)
    {
        RetryAdvice advice = AdviceFor(error);
        return Make(new Failure
        {
            Message = error.Id == EtcdErrorId.RequestTooLarge ? error.Text + " (the limit is the server's --max-request-bytes)" : error.Text,
            Code = error.Code,
            ErrorId = error.Id,
            Cause = cause,
            Endpoint = endpoint,
            Advice = advice,
            IsTransient = error.Code == StatusCode.Unavailable || advice is RetryAdvice.Always or RetryAdvice.IfRepeatable or RetryAdvice.Elsewhere
                || error.Id is EtcdErrorId.TooManyRequests or EtcdErrorId.AuthOldRevision,
            // etcd applies a committed write that exceeds its quota, and then returns NOSPACE all the same (quotaApplierV3).
            OutcomeUnknown = changes && (advice == RetryAdvice.IfRepeatable || error.Id == EtcdErrorId.NoSpace),
        });
    }

    /// <summary>Creates the exception for a stream or channel that closed because its endpoint was removed.</summary>
    public static EtcdException EndpointGone(string endpoint, Exception cause) => Make(new Failure
    {
        Message = $"The endpoint {endpoint} is no longer in use.",
        Code = StatusCode.Unavailable,
        Cause = cause,
        Endpoint = endpoint,
        Advice = RetryAdvice.Always,
        IsTransient = true,
    });

    /// <summary>Adds to a timeout why the attempts before it failed.</summary>
    public static EtcdException TimedOut(EtcdException timeout, EtcdException reason) =>
        Make(Failure.Of(timeout) with { Message = $"{timeout.Message} An earlier attempt failed: {reason.Message}", Limit = reason.Limit });

    /// <summary>Creates the exception for a call that has no time left to replace its refused token.</summary>
    public static EtcdException TimedOutBeforeSignIn(EtcdException refusal) => Make(Failure.Of(refusal) with
    {
        Message = "The call timed out before it could sign in again.",
        Code = StatusCode.DeadlineExceeded,
        ErrorId = null,
        IsTransient = true,
    });

    /// <summary>Creates the exception for a call whose time ran out while it waited for a token.</summary>
    public static EtcdException TimedOutWithoutToken(bool signsIn) => Make(new Failure
    {
        Message = signsIn ? "The client could not sign in within the timeout." : "The token provider or file had no token within the timeout.",
        Code = StatusCode.DeadlineExceeded,
        IsTransient = true,
    });

    /// <summary>Creates the exception for a call whose time ran out unsent, in an outage that other calls have met.</summary>
    public static EtcdException NotSent(EtcdException outage) => Make(Failure.Of(outage) with { Advice = RetryAdvice.No, OutcomeUnknown = false });

    /// <summary>Creates the exception for an attempt that was cancelled because its endpoint hangs.</summary>
    public static EtcdException Hung(string endpoint, bool changes) => Make(new Failure
    {
        Message = $"{endpoint} does not respond.",
        Code = StatusCode.Unavailable,
        Endpoint = endpoint,
        Advice = RetryAdvice.IfRepeatable,
        IsTransient = true,
        OutcomeUnknown = changes,
    });

    /// <summary>Creates the exception for a wait that the client has given up.</summary>
    public static EtcdException Overdue(string message) => Make(new Failure { Message = message, Code = StatusCode.Unavailable, IsTransient = true });

    /// <summary>Creates the exception type that users catch.</summary>
    public static EtcdException Make(Failure failure) => failure.ErrorId switch
    {
        EtcdErrorId.Compacted => new EtcdCompactedException(failure),
        EtcdErrorId.LeaseNotFound => new EtcdLeaseNotFoundException(failure),
        EtcdErrorId.AuthFailed or EtcdErrorId.InvalidAuthToken or EtcdErrorId.PermissionDenied or EtcdErrorId.UserEmpty =>
            new EtcdAuthException(failure),
        _ => failure.Code switch
        {
            StatusCode.Unavailable => new EtcdUnavailableException(failure),
            StatusCode.DeadlineExceeded => new EtcdTimeoutException(failure),
            StatusCode.Unauthenticated or StatusCode.PermissionDenied => new EtcdAuthException(failure),
            _ => new EtcdException(failure),
        },
    };

    private static EtcdException AtLimit(EtcdException failure, Metadata trailers)
    {
        if (failure.ErrorId is not (EtcdErrorId.TooManyRequests or EtcdErrorId.NoSpace or EtcdErrorId.RequestTooLarge)
            || trailers.GetValue(LimitTrailer.Key) is not { } limit)
        {
            return failure;
        }

        bool hasDelay =
            int.TryParse(trailers.GetValue(LimitTrailer.RetryAfterKey), NumberStyles.None, CultureInfo.InvariantCulture, out int milliseconds);
        TimeSpan? retryAfter = hasDelay ? TimeSpan.FromMilliseconds(milliseconds) : null;
        // Only this project's server names a limit, and only for a request that it has not applied.
        return Make(Naming(failure, limit) with { RetryAfter = retryAfter, OutcomeUnknown = false });
    }

    private static Failure Naming(EtcdException failure, string? limit) => Failure.Of(failure) with
    {
        Limit = limit,
        Message = limit is null or "request_size" ? failure.Message : $"{EtcdErrors.All.First(e => e.Id == failure.ErrorId).Text} (limit: {limit})",
    };

    // InvalidProtocolBufferException derives from IOException, so gRPC reports a malformed response as a lost connection.
    private static EtcdException Unreadable(RpcException exception, InvalidProtocolBufferException cause, string? endpoint, bool changes) =>
        Make(new Failure
        {
            Message = $"The response from {endpoint} cannot be read: {cause.Message}",
            Code = StatusCode.Internal,
            Cause = exception,
            Endpoint = endpoint,
            OutcomeUnknown = changes,
        });

    private static EtcdException Lost(RpcException exception, Exception cause, string? endpoint, bool changes)
    {
        bool notSent = TransportFailure.IsBeforeSending(cause);
        bool isDistrust = TransportFailure.IsUntrustedCertificate(cause);
        Exception seen = Innermost(cause);
        // The HTTP handler may notice that a connection has ended before the connection's reader reports it, and then throws its own
        // exception.
        bool hasEndedEarly = notSent && seen is HttpRequestException { HttpRequestError: HttpRequestError.Unknown };
        string reason = hasEndedEarly ? NoHandshakeException.Closed : seen.Message;
        string hint = hasEndedEarly && endpoint?.StartsWith("https", StringComparison.Ordinal) == true ? NoHandshakeException.CertificateHint : "";
        if (TransportFailure.IsRefusedStream(seen))
            hint = " The server may be overloaded, or this client may be reading a watch too slowly.";
        return Make(new Failure
        {
            Message = $"{(notSent ? "No connection to" : "The connection was lost to")} {endpoint}: {reason}{hint}",
            Code = StatusCode.Unavailable,
            Cause = exception,
            Endpoint = endpoint,
            Advice = isDistrust ? RetryAdvice.Elsewhere : notSent ? RetryAdvice.Always : RetryAdvice.IfRepeatable,
            IsTransient = !isDistrust,
            OutcomeUnknown = changes && !notSent,
        });
    }

    // The caller's own cancellation never gets here: the server or a proxy reset this stream.
    private static EtcdException Other(RpcException exception, string? endpoint, bool changes)
    {
        StatusCode code = exception.StatusCode;
        bool lost = code is StatusCode.Unavailable or StatusCode.Cancelled;
        bool unknown = lost || code is StatusCode.DeadlineExceeded or StatusCode.Internal or StatusCode.Unknown
            || (code == StatusCode.ResourceExhausted && !IsRequestTooLong(exception.Status.Detail));
        return Make(new Failure
        {
            Message = code == StatusCode.DeadlineExceeded
                ? $"No response from {endpoint} within the timeout."
                : $"{exception.Status.Detail}{LimitOf(exception.Status.Detail)} ({code}, {endpoint})",
            Code = lost ? StatusCode.Unavailable : code,
            Cause = exception,
            Endpoint = endpoint,
            Advice = lost || code == StatusCode.DeadlineExceeded ? RetryAdvice.IfRepeatable : RetryAdvice.No,
            IsTransient = lost || code == StatusCode.DeadlineExceeded,
            OutcomeUnknown = changes && unknown,
        });
    }

    private static bool IsRequestTooLong(string detail) =>
        detail == RequestTooLongForClient || detail.StartsWith(RequestTooLongForServer, StringComparison.Ordinal);

    // Names the limit that a message exceeded.
    private static string LimitOf(string detail) => detail switch
    {
        RequestTooLongForClient => $" The limit is this client's {nameof(EtcdClientOptions.MaxSendMessageSize)}.",
        AnswerTooLongForClient => $" The limit is this client's {nameof(EtcdClientOptions.MaxReceiveMessageSize)}.",
        _ when detail.StartsWith(RequestTooLongForServer, StringComparison.Ordinal) => "; the limit follows from the server's --max-request-bytes",
        _ when detail.StartsWith(AnswerTooLongForServer, StringComparison.Ordinal) => "; the limit is the server's or a proxy's",
        _ => "",
    };

    // A member returns "no leader", "stalled" or "too many requests" before it proposes anything. Other Unavailable errors and
    // timeouts can occur after the request has entered the log. A learner refuses requests until it is promoted.
    private static RetryAdvice AdviceFor(EtcdError error) => error.Id switch
    {
        EtcdErrorId.InvalidAuthToken or EtcdErrorId.AuthOldRevision or EtcdErrorId.UserEmpty => RetryAdvice.WithNewToken,
        EtcdErrorId.NoLeader or EtcdErrorId.MemberStalled or EtcdErrorId.IssuerUnavailable => RetryAdvice.Always,
        EtcdErrorId.TooManyRequests => RetryAdvice.AfterPause,
        EtcdErrorId.NotSupportedForLearner => RetryAdvice.Elsewhere,
        EtcdErrorId.Canceled or EtcdErrorId.DeadlineExceeded or EtcdErrorId.TimeoutLeaderTransfer => RetryAdvice.IfRepeatable,
        _ => error.Code == StatusCode.Unavailable ? RetryAdvice.IfRepeatable : RetryAdvice.No,
    };

    private static Exception Innermost(Exception exception)
    {
        while (exception is not NoHandshakeException && exception.InnerException is { } inner)
            exception = inner;
        return exception;
    }
}
