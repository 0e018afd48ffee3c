namespace Etcd.Client;

/// <summary>Which requests may be retried after a failure.</summary>
internal enum RetryAdvice
{
    /// <summary>Do not retry: the response would be the same.</summary>
    No,

    /// <summary>Retry only idempotent requests: this attempt may have been applied.</summary>
    IfRepeatable,

    /// <summary>Retry any request: this attempt was certainly not applied, or the cluster will recognize the retry.</summary>
    Always,

    /// <summary>Retry any request after a delay: the member refused this attempt because of a limit.</summary>
    AfterPause,

    /// <summary>Retry any request, but only at other endpoints: this endpoint would refuse it again.</summary>
    Elsewhere,

    /// <summary>Retry any request with a new token.</summary>
    WithNewToken,
}
