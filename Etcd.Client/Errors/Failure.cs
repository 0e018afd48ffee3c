using Etcd.Protocol.Errors;
using Grpc.Core;

namespace Etcd.Client;

/// <summary>
/// The details of a failed attempt, from which an <see cref="EtcdException"/> is created. That type documents the properties.
/// </summary>
internal readonly record struct Failure
{
    public required string Message { get; init; }

    /// <summary>Null if the message has no keys.</summary>
    public string? MessageWithoutKeys { get; init; }

    public required StatusCode Code { get; init; }

    public EtcdErrorId? ErrorId { get; init; }

    public Exception? Cause { get; init; }

    public string? Endpoint { get; init; }

    public RetryAdvice Advice { get; init; }

    public bool IsTransient { get; init; }

    public bool OutcomeUnknown { get; init; }

    public string? Limit { get; init; }

    public TimeSpan? RetryAfter { get; init; }

    public static Failure Of(EtcdException exception) => new()
    {
        Message = exception.Message,
        MessageWithoutKeys = exception.MessageWithoutKeys == exception.Message ? null : exception.MessageWithoutKeys,
        Code = exception.Code,
        ErrorId = exception.ErrorId,
        Cause = exception.InnerException,
        Endpoint = exception.Endpoint,
        Advice = exception.Advice,
        IsTransient = exception.IsTransient,
        OutcomeUnknown = exception.OutcomeUnknown,
        Limit = exception.Limit,
        RetryAfter = exception.RetryAfter,
    };
}
