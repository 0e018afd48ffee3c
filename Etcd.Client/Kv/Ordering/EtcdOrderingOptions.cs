namespace Etcd.Client;

/// <summary>How <see cref="EtcdOrderingExtensions.WithOrdering"/> handles members that lag behind.</summary>
public sealed record EtcdOrderingOptions
{
    /// <summary>
    /// How many outdated responses to discard, trying the next endpoint after each, before <see cref="OnBehind"/> applies. The default is 3.
    /// </summary>
    public int MaxAttempts { get; init; } = 3;

    /// <summary>What to do when all members that were asked lag behind. The default is a linearizable read.</summary>
    public EtcdBehindPolicy OnBehind { get; init; }
}

/// <summary>What to do with a read when all members that were asked lag behind the revision seen before.</summary>
public enum EtcdBehindPolicy
{
    /// <summary>Repeat the read as linearizable: the member waits until it has everything committed. The cluster needs a leader for that.</summary>
    ReadLinearizable,

    /// <summary>Fail with <see cref="EtcdBehindException"/>.</summary>
    Throw,
}
