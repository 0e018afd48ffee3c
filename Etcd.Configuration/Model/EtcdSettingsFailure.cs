namespace Etcd.Configuration;

/// <summary>The machine-readable reason why a change, a check or a rollout has failed.</summary>
public enum EtcdSettingsFailure
{
    /// <summary>None of the other reasons.</summary>
    Other,

    /// <summary>Another rollout is in progress.</summary>
    Busy,

    /// <summary>An instance's validation has rejected the change.</summary>
    Rejected,

    /// <summary>A permission is missing.</summary>
    Denied,

    /// <summary>The canaries became worse, or stopped reporting.</summary>
    Unhealthy,

    /// <summary>A stage had too few calls, or new failures that it could not attribute.</summary>
    Inconclusive,

    /// <summary>No canary has tried a key, or a service that serves calls got none.</summary>
    Untried,

    /// <summary>Someone has changed the same settings.</summary>
    Conflict,

    /// <summary>No instance reports, or none can take part.</summary>
    NoInstances,

    /// <summary>An instance did not respond or was not replaced in time, and none has rejected the change.</summary>
    Timeout,

    /// <summary>Someone has aborted the rollout, or interrupted its command.</summary>
    Aborted,

    /// <summary>Contact with etcd was lost, or the command was killed.</summary>
    Unavailable,

    /// <summary>An import would overwrite manual edits.</summary>
    ManualEdits,

    /// <summary>A plaintext value would replace or override a sealed one.</summary>
    Plaintext,

    /// <summary>The program that replaces the instances has failed.</summary>
    RestartFailed,
}
