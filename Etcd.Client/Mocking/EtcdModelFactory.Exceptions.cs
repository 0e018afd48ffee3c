using Etcd.Protocol.Errors;
using Grpc.Core;

namespace Etcd.Client;

/// <content>Exceptions, mapped as the client maps real failures.</content>
public static partial class EtcdModelFactory
{
    /// <summary>Creates the exception that the client throws for one of etcd's errors, with its type, code and message.</summary>
    /// <param name="errorId">The error.</param>
    /// <param name="outcomeUnknown">Whether a write may have been applied.</param>
    /// <param name="limit">The limit that the member named.</param>
    /// <param name="retryAfter">How long the member asked to wait.</param>
    /// <exception cref="ArgumentOutOfRangeException">There is no such error.</exception>
    public static EtcdException Error(EtcdErrorId errorId, bool outcomeUnknown = false, string? limit = null, TimeSpan? retryAfter = null) =>
        ErrorMapper.Make(FailureOf(errorId) with { OutcomeUnknown = outcomeUnknown, Limit = limit, RetryAfter = retryAfter });

    /// <summary>Creates the exception for a cluster that cannot be reached.</summary>
    /// <param name="outcomeUnknown">Whether a write may have been applied.</param>
    public static EtcdUnavailableException UnavailableException(bool outcomeUnknown = false) =>
        new(Transient(StatusCode.Unavailable, "No connection to the cluster.", outcomeUnknown));

    /// <summary>Creates the exception for a call that timed out.</summary>
    /// <param name="outcomeUnknown">Whether a write may have been applied.</param>
    public static EtcdTimeoutException TimeoutException(bool outcomeUnknown = false) =>
        new(Transient(StatusCode.DeadlineExceeded, "No response within the timeout.", outcomeUnknown));

    /// <summary>Creates the exception for a missing permission. For a failed sign-in, use <see cref="Error"/>.</summary>
    public static EtcdAuthException AuthException() => new(FailureOf(EtcdErrorId.PermissionDenied));

    /// <summary>Creates the exception for a lease that does not exist.</summary>
    public static EtcdLeaseNotFoundException LeaseNotFoundException() => new(FailureOf(EtcdErrorId.LeaseNotFound));

    /// <summary>Creates the exception for a compacted revision.</summary>
    /// <param name="compactRevision">Where the remaining history starts. Only watches report it.</param>
    public static EtcdCompactedException CompactedException(long? compactRevision = null) => new(FailureOf(EtcdErrorId.Compacted), compactRevision);

    /// <summary>Creates the exception for a response from another cluster.</summary>
    /// <param name="expectedClusterId">The cluster where the watch or listing began.</param>
    /// <param name="clusterId">The cluster that responded.</param>
    public static EtcdClusterChangedException ClusterChangedException(ulong expectedClusterId, ulong clusterId) =>
        new(expectedClusterId, clusterId, endpoint: null);

    /// <summary>Creates the exception for data that is older than data seen before.</summary>
    /// <param name="seenRevision">The highest revision seen before.</param>
    /// <param name="revision">The revision of the response.</param>
    /// <param name="isTransient">True if a member lags; false if the store has gone back.</param>
    public static EtcdBehindException BehindException(long seenRevision, long revision, bool isTransient = true) =>
        new(seenRevision, revision, isTransient);

    /// <summary>Creates the exception for a lost session.</summary>
    /// <param name="lease">The session's lease.</param>
    public static EtcdSessionLostException SessionLostException(EtcdLeaseId lease) => new(lease);

    /// <summary>Creates the exception for a rollback that failed halfway.</summary>
    /// <param name="result">What was done before the failure.</param>
    /// <param name="cause">The failure; null for an unreachable cluster.</param>
    public static EtcdRollbackStoppedException RollbackStoppedException(EtcdRollbackResult result, EtcdException? cause = null) =>
        new(Argument.Required(result), cause ?? UnavailableException());

    private static Failure Transient(StatusCode code, string message, bool outcomeUnknown) =>
        new() { Code = code, Message = message, IsTransient = true, OutcomeUnknown = outcomeUnknown };

    private static Failure FailureOf(EtcdErrorId errorId)
    {
        EtcdError error = EtcdErrors.All.FirstOrDefault(known => known.Id == errorId) ?? throw new ArgumentOutOfRangeException(nameof(errorId));
        return Failure.Of(ErrorMapper.FromTable(error, null, null, changes: false));
    }
}
