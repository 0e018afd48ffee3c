namespace Etcd.Client;

/// <summary>Options that every call accepts.</summary>
public record EtcdCallOptions
{
    /// <summary>
    /// The timeout for the call, including all retries. Null (the default) for the client's <see cref="EtcdClientOptions.Timeout"/>;
    /// <see cref="System.Threading.Timeout.InfiniteTimeSpan"/> for none.
    /// </summary>
    public TimeSpan? Timeout { get; init; }

    /// <summary>
    /// Whether a member without a leader must refuse the call immediately. Null (the default) for the client's
    /// <see cref="EtcdClientOptions.RequireLeader"/>.
    /// </summary>
    public bool? RequireLeader { get; init; }

    /// <summary>For reads that are repeated after an outdated response: the endpoints that were asked, so that each repeat goes to another one.</summary>
    internal List<Endpoint>? Asked { get; init; }
}
