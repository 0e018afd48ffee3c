namespace Etcd.Client.Hosting;

/// <summary>Options for sharing a group of partitions.</summary>
public sealed class EtcdPartitionOptions : EtcdWorkOptions
{
    /// <summary>
    /// How often in a row a failing service is restarted before its partition is given up, so that another instance can try. The only instance never
    /// gives up. The delay doubles from <see cref="EtcdWorkOptions.RetryDelay"/> up to <see cref="EtcdWorkOptions.TimeToLive"/>. The count
    /// starts again once a service has run for 25 times that long, which is five minutes by default. The default is 3.
    /// </summary>
    public int MaxRestarts { get; set; } = 3;

    internal override IEnumerable<string> FindProblems() =>
        MaxRestarts < 0 ? base.FindProblems().Append("MaxRestarts must not be negative.") : base.FindProblems();
}
