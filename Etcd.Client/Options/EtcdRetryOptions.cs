namespace Etcd.Client;

/// <summary>
/// Options for retries. Reads are retried after any lost connection and while the cluster has no leader. Writes are retried
/// only if that cannot apply them twice. The first attempt at each other endpoint follows without a delay. A call that a member
/// refuses with "too many requests" is always retried after a delay: the one that the member asks for, plus the backoff of
/// these options.
/// </summary>
public sealed class EtcdRetryOptions
{
    /// <summary>The maximum number of retries; 0 for none. The call's timeout may end them earlier. The default is 100.</summary>
    public int MaxRetries { get; set; } = 100;

    /// <summary>The first delay, once all endpoints have been tried. It doubles up to <see cref="MaxDelay"/>. The default is 25 ms.</summary>
    public TimeSpan BaseDelay { get; set; } = TimeSpan.FromMilliseconds(25);

    /// <summary>The longest delay. The default is one second.</summary>
    public TimeSpan MaxDelay { get; set; } = TimeSpan.FromSeconds(1);

    /// <summary>
    /// With several endpoints: how long a read waits for one before it tries the next. It doubles with each attempt. The default is 5 seconds;
    /// <see cref="System.Threading.Timeout.InfiniteTimeSpan"/> to wait for the first endpoint until the call times out.
    /// </summary>
    public TimeSpan AttemptTimeout { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// Whether puts, deletes and transactions carry an id, so that they can be retried after any failure and get the result of the attempt
    /// that was applied. True by default. If false, or if the server lacks this extension, they are retried only if they certainly had no
    /// effect.
    /// </summary>
    public bool ExactlyOnceWrites { get; set; } = true;

    internal EtcdRetryOptions Copy() => (EtcdRetryOptions)MemberwiseClone();

    internal void Check(List<string> problems)
    {
        if (MaxRetries < 0)
            problems.Add("Retry.MaxRetries must not be negative.");
        if (BaseDelay < TimeSpan.Zero || MaxDelay < BaseDelay || MaxDelay > TimeSpan.FromDays(1))
            problems.Add("Retry.BaseDelay must not be negative or longer than Retry.MaxDelay, which must be at most a day.");
        if (!EtcdClientOptions.IsTimeout(AttemptTimeout))
            problems.Add("Retry.AttemptTimeout must be positive, or infinite.");
    }
}
