using Etcd.Protocol.Errors;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>
/// A failed request. The client reports every failure with this type, except cancellation by the caller's token
/// (<see cref="OperationCanceledException"/>), invalid arguments, and use after disposal.
/// </summary>
/// <example>
/// <code>
/// try
/// {
///     await client.Kv.PutAsync("greeting", "hello");
/// }
/// catch (EtcdException e) when (e.OutcomeUnknown)
/// {
///     // The put may have been carried out: read the key before retrying.
/// }
/// catch (EtcdException e) when (e.ErrorId == EtcdErrorId.NoSpace)
/// {
///     // Ask an administrator to raise the quota.
/// }
/// </code>
/// </example>
public class EtcdException : Exception
{
    /// <summary>Creates an exception with a default message.</summary>
    public EtcdException()
        : this("The request to etcd failed.")
    {
    }

    /// <summary>Creates an exception with a message.</summary>
    public EtcdException(string message)
        : base(message)
    {
        Code = StatusCode.Unknown;
    }

    /// <summary>Creates an exception with a message and a cause.</summary>
    public EtcdException(string message, Exception? innerException)
        : base(message, innerException)
    {
        Code = StatusCode.Unknown;
    }

    internal EtcdException(Failure failure)
        : base(failure.Message, failure.Cause)
    {
        MessageWithoutKeys = failure.MessageWithoutKeys ?? failure.Message;
        Code = failure.Code;
        ErrorId = failure.ErrorId;
        IsTransient = failure.IsTransient;
        OutcomeUnknown = failure.OutcomeUnknown;
        Endpoint = failure.Endpoint;
        Advice = failure.Advice;
        Limit = failure.Limit;
        RetryAfter = failure.RetryAfter;
    }

    /// <summary>The gRPC status code from etcd's error table. For two errors it differs from the code on the wire.</summary>
    public StatusCode Code { get; }

    /// <summary>The etcd error; null if the failure is not one of them, such as a lost connection.</summary>
    public EtcdErrorId? ErrorId { get; }

    /// <summary>Whether the same request may succeed later without any change.</summary>
    public bool IsTransient { get; }

    /// <summary>
    /// Whether a write may have been carried out despite the failure. False for reads, and for writes that certainly had no effect.
    /// True for a write that the original etcd fails with <c>NoSpace</c>, because it applies some of those.
    /// </summary>
    public bool OutcomeUnknown { get; }

    /// <summary>The endpoint of the last attempt, as configured.</summary>
    public string? Endpoint { get; }

    /// <summary>
    /// The name of the limit at which a member refused the request, such as <c>fair_share</c>, <c>user_write_bytes</c> or
    /// <c>reserve</c>; null if the member did not name a limit. etcd never does.
    /// </summary>
    public string? Limit { get; }

    /// <summary>
    /// How long the member asked to wait before a retry; null if it did not say. The client waits by itself if the call's timeout allows.
    /// </summary>
    public TimeSpan? RetryAfter { get; }

    /// <summary>The message for spans and the client's own log.</summary>
    internal string MessageWithoutKeys { get => field ?? Message; private init; }

    internal RetryAdvice Advice { get; }

    /// <summary>Whether the outcome is unknown, and repeating an idempotent write can settle it. A full store would refuse every repeat.</summary>
    internal bool IsSettledByRepeating => OutcomeUnknown && ErrorId != EtcdErrorId.NoSpace;

    /// <summary>The value of the <see cref="WriteTrailer"/>; null if the failure has none.</summary>
    internal string? Trailer => (InnerException as RpcException)?.Trailers.GetValue(WriteTrailer.Key);
}
