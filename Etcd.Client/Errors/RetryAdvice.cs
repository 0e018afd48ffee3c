namespace Etcd.Client;

/// <summary>Which requests may be retried after a failure.</summary>
internal enum RetryAdvice
{
    /// <summary>None: the answer would be the same.</summary>
    No,

    /// <summary>Only idempotent ones: this attempt may have been carried out.</summary>
    IfRepeatable,

    /// <summary>All: this attempt was certainly not carried out, or the cluster will recognize the retry.</summary>
    Always,

    /// <summary>All, after a pause: the member has refused this attempt at a limit.</summary>
    AfterPause,

    /// <summary>All, but only at other endpoints: this one would refuse again.</summary>
    Elsewhere,

    /// <summary>All, with a new token.</summary>
    WithNewToken,
}
