namespace Etcd.Client.Hosting;

/// <summary>Options for sharing a group of partitions.</summary>
public sealed class EtcdPartitionOptions : EtcdWorkOptions
{
    /// <summary>
    /// How many times in a row a failing service is restarted before its partition is released, so that another instance can try.
    /// An instance that runs alone never releases a partition for this reason. The delay between restarts doubles from
    /// <see cref="EtcdWorkOptions.RetryDelay"/> up to <see cref="EtcdWorkOptions.TimeToLive"/>. The count resets once a service has
    /// run for 25 times the time to live, which is five minutes by default. The default is 3.
    /// </summary>
    public int MaxRestarts { get; set; } = 3;

    internal override IEnumerable<string> FindProblems() =>
        MaxRestarts < 0 ? base.FindProblems().Append("MaxRestarts must not be negative.") : base.FindProblems();
}
