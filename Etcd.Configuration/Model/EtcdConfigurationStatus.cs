namespace Etcd.Configuration;

/// <summary>The status of a provider.</summary>
public sealed record EtcdConfigurationStatus
{
    /// <summary>How the current settings relate to those in etcd. <see cref="Problem"/> has the details.</summary>
    public EtcdConfigurationState State { get; init; }

    /// <summary>Where the current settings come from.</summary>
    public EtcdConfigurationOrigin Origin { get; init; }

    /// <summary>The etcd revision of the current settings; 0 if there are none.</summary>
    public long Revision { get; init; }

    /// <summary>The gradual rollout whose candidate is in use on top of that revision; null if there is none.</summary>
    public string? RolloutId { get; init; }

    /// <summary>
    /// The time since the settings were last confirmed by etcd. At that time they were the newest, unless <see cref="Problem"/> is set. Null if etcd
    /// has never been reached by this process.
    /// </summary>
    public TimeSpan? Age { get; init; }

    /// <summary>The number of settings.</summary>
    public int Count { get; init; }

    /// <summary>
    /// The reason why the current settings may differ from those in etcd: a rejected revision, a failed load, or a replaced cluster. Null if
    /// none is known.
    /// </summary>
    public Exception? Problem { get; init; }

    /// <summary>Why the settings are not known to match etcd; null if they are.</summary>
    internal string? DescribeProblem(TimeSpan? staleAfter)
    {
        if (Problem is not null)
            return $"{Problem.Message} (in use: {Origin}, revision {Revision})";
        if (Origin != EtcdConfigurationOrigin.Etcd)
            return "nothing was loaded";
        return !(Age > staleAfter) ? null : State == EtcdConfigurationState.Behind ? $"behind etcd for {Age}" : $"no contact with etcd for {Age}";
    }
}

/// <summary>The states of a provider.</summary>
public enum EtcdConfigurationState
{
    /// <summary>The first load has not ended.</summary>
    Starting,

    /// <summary>The settings were the newest at the last contact with etcd.</summary>
    Current,

    /// <summary>A load could not reach etcd, or the service of a parser.</summary>
    Disconnected,

    /// <summary>A newer revision is invalid or cannot be read, and is not in use.</summary>
    Rejected,

    /// <summary>The settings are in use, but the application's options fail with them. The host's registration prevents this.</summary>
    Failing,

    /// <summary>The cluster's data was replaced, and does not have all settings yet.</summary>
    Replaced,

    /// <summary>A listener, validator or parser of the application does not return.</summary>
    Blocked,

    /// <summary>A newer revision has arrived, and waits for the application's listeners, validators or parsers.</summary>
    Behind,
}

/// <summary>The origin of settings.</summary>
public enum EtcdConfigurationOrigin
{
    /// <summary>There are no settings: etcd was unavailable and the source is optional.</summary>
    None,

    /// <summary>From etcd.</summary>
    Etcd,

    /// <summary>From the last known good file, because etcd was unavailable or had an invalid value.</summary>
    LastKnownGoodFile,
}
