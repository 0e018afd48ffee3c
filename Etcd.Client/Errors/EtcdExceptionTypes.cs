namespace Etcd.Client;

/// <summary>The requested revision was compacted.</summary>
public sealed class EtcdCompactedException : EtcdException
{
    internal EtcdCompactedException(Failure failure, long? compactRevision = null)
        : base(failure) => CompactRevision = compactRevision;

    /// <summary>
    /// The compact revision, where the remaining history starts. Set for watches; null for other requests, whose responses do not contain it.
    /// </summary>
    public long? CompactRevision { get; }
}

/// <summary>
/// The response came from a different cluster than the one where the watch or listing began: the data was replaced, or the endpoints now lead
/// elsewhere. Revisions of one cluster mean nothing in another.
/// </summary>
public sealed class EtcdClusterChangedException : EtcdException
{
    internal EtcdClusterChangedException(ulong expected, ulong found, string? endpoint)
        : base(new Failure
        {
            Message = $"Cluster {found:x} responded instead of cluster {expected:x}.",
            Code = Grpc.Core.StatusCode.FailedPrecondition,
            Endpoint = endpoint,
        })
    {
        ExpectedClusterId = expected;
        ClusterId = found;
    }

    internal EtcdClusterChangedException(ulong cluster, long known, long found)
        : base(new Failure
        {
            Message = $"Cluster {cluster:x} went back from revision {known} to {found}: its data was replaced.",
            Code = Grpc.Core.StatusCode.FailedPrecondition,
        })
    {
        ExpectedClusterId = cluster;
        ClusterId = cluster;
    }

    /// <summary>The id of the cluster where the watch or listing began.</summary>
    public ulong ExpectedClusterId { get; }

    /// <summary>
    /// The id of the cluster that responded. It is the same id if the cluster was recreated with the same members and token, and its revision is lower
    /// than before.
    /// </summary>
    public ulong ClusterId { get; }
}

/// <summary>The lease does not exist or has ended.</summary>
public sealed class EtcdLeaseNotFoundException : EtcdException
{
    internal EtcdLeaseNotFoundException(Failure failure)
        : base(failure)
    {
    }
}

/// <summary>No endpoint could be reached, or none had a leader, until the request timed out.</summary>
public sealed class EtcdUnavailableException : EtcdException
{
    internal EtcdUnavailableException(Failure failure)
        : base(failure)
    {
    }
}

/// <summary>The request took longer than its timeout.</summary>
public sealed class EtcdTimeoutException : EtcdException
{
    internal EtcdTimeoutException(Failure failure)
        : base(failure)
    {
    }
}

/// <summary>The client could not sign in, or lacks permission for the request. The message of a denial names the operation, the user and the keys.</summary>
public sealed class EtcdAuthException : EtcdException
{
    /// <summary>Creates an exception that explains another one, and has its code and error ID.</summary>
    /// <param name="message">The new message.</param>
    /// <param name="innerException">The refusal.</param>
    public EtcdAuthException(string message, EtcdAuthException innerException)
        : base(Failure.Of(innerException ?? throw new ArgumentNullException(nameof(innerException))) with
        {
            Message = message,
            MessageWithoutKeys = innerException.MessageWithoutKeys,
            Cause = innerException,
        })
    {
    }

    internal EtcdAuthException(Failure failure)
        : base(failure)
    {
    }
}

/// <summary>The session has ended or may have ended, or its key in a lock, election or barrier was deleted or replaced.</summary>
public sealed class EtcdSessionLostException : EtcdException
{
    internal EtcdSessionLostException(EtcdLeaseId lease, bool isKeyOnly = false)
        : base(new Failure
        {
            Message = isKeyOnly ? $"The session with lease {lease} has lost its key." : $"The session with lease {lease} is lost.",
            Code = Grpc.Core.StatusCode.FailedPrecondition,
        }) => LeaseId = lease;

    /// <summary>The session's lease.</summary>
    public EtcdLeaseId LeaseId { get; }
}
