using System.Collections.Frozen;
using System.Diagnostics.CodeAnalysis;
using Grpc.Core;

namespace Etcd.Protocol.Errors;

/// <summary>
/// The error table: every error that an etcd v3.7.1 server reports with a text of its own. The texts are part of the protocol: the wire carries only
/// code and text, so clients identify an error by its exact text. Immutable and thread-safe.
/// </summary>
public static class EtcdErrors
{
    // Must stay above the initializers below, which fill it.
    private static readonly List<EtcdError> Table = [];

    // Requests on keys.
    /// <summary>A request without a key.</summary>
    public static readonly EtcdError EmptyKey = Add(new(EtcdErrorId.EmptyKey, StatusCode.InvalidArgument, "etcdserver: key is not provided"));

    /// <summary>A put that keeps value or lease of a key that does not exist.</summary>
    public static readonly EtcdError KeyNotFound = Add(new(EtcdErrorId.KeyNotFound, StatusCode.InvalidArgument, "etcdserver: key not found"));

    /// <summary>A put with a value that also asks to keep the value.</summary>
    public static readonly EtcdError ValueProvided = Add(new(EtcdErrorId.ValueProvided, StatusCode.InvalidArgument, "etcdserver: value is provided"));

    /// <summary>A put with a lease that also asks to keep the lease.</summary>
    public static readonly EtcdError LeaseProvided = Add(new(EtcdErrorId.LeaseProvided, StatusCode.InvalidArgument, "etcdserver: lease is provided"));

    /// <summary>A transaction above the configured number of operations.</summary>
    public static readonly EtcdError TooManyOps = Add(new(EtcdErrorId.TooManyOps, StatusCode.InvalidArgument, "etcdserver: too many operations in txn request"));

    /// <summary>A transaction that changes a key twice.</summary>
    public static readonly EtcdError DuplicateKey = Add(new(EtcdErrorId.DuplicateKey, StatusCode.InvalidArgument, "etcdserver: duplicate key given in txn request"));

    /// <summary>The client's version header is not valid UTF-8.</summary>
    public static readonly EtcdError InvalidClientApiVersion = Add(new(EtcdErrorId.InvalidClientApiVersion, StatusCode.InvalidArgument, "etcdserver: invalid client api version"));

    /// <summary>A sort order or target that does not exist.</summary>
    public static readonly EtcdError InvalidSortOption = Add(new(EtcdErrorId.InvalidSortOption, StatusCode.InvalidArgument, "etcdserver: invalid sort option"));

    /// <summary>The requested revision was compacted.</summary>
    public static readonly EtcdError Compacted = Add(new(EtcdErrorId.Compacted, StatusCode.OutOfRange, "etcdserver: mvcc: required revision has been compacted"));

    /// <summary>The requested revision is in the future.</summary>
    public static readonly EtcdError FutureRevision = Add(new(EtcdErrorId.FutureRevision, StatusCode.OutOfRange, "etcdserver: mvcc: required revision is a future revision"));

    /// <summary>The store has exceeded its quota.</summary>
    public static readonly EtcdError NoSpace = Add(new(EtcdErrorId.NoSpace, StatusCode.ResourceExhausted, "etcdserver: mvcc: database space exceeded"));

    // Leases.
    /// <summary>The lease does not exist.</summary>
    public static readonly EtcdError LeaseNotFound = Add(new(EtcdErrorId.LeaseNotFound, StatusCode.NotFound, "etcdserver: requested lease not found"));

    /// <summary>The lease id chosen by the client is already in use.</summary>
    public static readonly EtcdError LeaseExists = Add(new(EtcdErrorId.LeaseExists, StatusCode.FailedPrecondition, "etcdserver: lease already exists"));

    /// <summary>The lease's time to live is too long.</summary>
    public static readonly EtcdError LeaseTtlTooLarge = Add(new(EtcdErrorId.LeaseTtlTooLarge, StatusCode.OutOfRange, "etcdserver: too large lease TTL"));

    // Watches.
    /// <summary>The watch stream was cancelled.</summary>
    public static readonly EtcdError WatchCanceled = Add(new(EtcdErrorId.WatchCanceled, StatusCode.Cancelled, "etcdserver: watch canceled"));

    // Members.
    /// <summary>The member is already in the cluster.</summary>
    public static readonly EtcdError MemberExists = Add(new(EtcdErrorId.MemberExists, StatusCode.FailedPrecondition, "etcdserver: member ID already exist"));

    /// <summary>Another member has one of the peer addresses.</summary>
    public static readonly EtcdError PeerUrlExists = Add(new(EtcdErrorId.PeerUrlExists, StatusCode.FailedPrecondition, "etcdserver: Peer URLs already exists"));

    /// <summary>The change would leave no quorum of running members.</summary>
    public static readonly EtcdError MemberNotEnoughStarted = Add(new(EtcdErrorId.MemberNotEnoughStarted, StatusCode.FailedPrecondition, "etcdserver: re-configuration failed due to not enough started members") { WireCode = StatusCode.Unknown });

    /// <summary>Peer addresses that cannot be parsed.</summary>
    public static readonly EtcdError MemberBadUrls = Add(new(EtcdErrorId.MemberBadUrls, StatusCode.InvalidArgument, "etcdserver: given member URLs are invalid"));

    /// <summary>The member does not exist.</summary>
    public static readonly EtcdError MemberNotFound = Add(new(EtcdErrorId.MemberNotFound, StatusCode.NotFound, "etcdserver: member not found"));

    /// <summary>The member to promote is not a learner.</summary>
    public static readonly EtcdError MemberNotLearner = Add(new(EtcdErrorId.MemberNotLearner, StatusCode.FailedPrecondition, "etcdserver: can only promote a learner member"));

    /// <summary>The learner lags too far behind to be promoted.</summary>
    public static readonly EtcdError LearnerNotReady = Add(new(EtcdErrorId.LearnerNotReady, StatusCode.FailedPrecondition, "etcdserver: can only promote a learner member which is in sync with leader"));

    /// <summary>The cluster has the maximum number of learners.</summary>
    public static readonly EtcdError TooManyLearners = Add(new(EtcdErrorId.TooManyLearners, StatusCode.FailedPrecondition, "etcdserver: too many learner members in cluster"));

    /// <summary>The peer belongs to another cluster.</summary>
    public static readonly EtcdError ClusterIdMismatch = Add(new(EtcdErrorId.ClusterIdMismatch, StatusCode.FailedPrecondition, "etcdserver: cluster ID mismatch"));

    // Admission.
    /// <summary>The request is too large.</summary>
    public static readonly EtcdError RequestTooLarge = Add(new(EtcdErrorId.RequestTooLarge, StatusCode.InvalidArgument, "etcdserver: request is too large"));

    /// <summary>Too many committed entries are waiting to be applied.</summary>
    public static readonly EtcdError TooManyRequests = Add(new(EtcdErrorId.TooManyRequests, StatusCode.ResourceExhausted, "etcdserver: too many requests") { WireCode = StatusCode.Unknown });

    // Auth.
    /// <summary>Authentication cannot be turned on without a root user.</summary>
    public static readonly EtcdError RootUserNotExist = Add(new(EtcdErrorId.RootUserNotExist, StatusCode.FailedPrecondition, "etcdserver: root user does not exist"));

    /// <summary>Authentication cannot be turned on while the root user lacks the root role.</summary>
    public static readonly EtcdError RootRoleNotExist = Add(new(EtcdErrorId.RootRoleNotExist, StatusCode.FailedPrecondition, "etcdserver: root user does not have root role"));

    /// <summary>The user already exists.</summary>
    public static readonly EtcdError UserAlreadyExists = Add(new(EtcdErrorId.UserAlreadyExists, StatusCode.FailedPrecondition, "etcdserver: user name already exists"));

    /// <summary>A request without a user name.</summary>
    public static readonly EtcdError UserEmpty = Add(new(EtcdErrorId.UserEmpty, StatusCode.InvalidArgument, "etcdserver: user name is empty"));

    /// <summary>The user does not exist.</summary>
    public static readonly EtcdError UserNotFound = Add(new(EtcdErrorId.UserNotFound, StatusCode.FailedPrecondition, "etcdserver: user name not found"));

    /// <summary>The role already exists.</summary>
    public static readonly EtcdError RoleAlreadyExists = Add(new(EtcdErrorId.RoleAlreadyExists, StatusCode.FailedPrecondition, "etcdserver: role name already exists"));

    /// <summary>The role does not exist.</summary>
    public static readonly EtcdError RoleNotFound = Add(new(EtcdErrorId.RoleNotFound, StatusCode.FailedPrecondition, "etcdserver: role name not found"));

    /// <summary>A request without a role name.</summary>
    public static readonly EtcdError RoleEmpty = Add(new(EtcdErrorId.RoleEmpty, StatusCode.InvalidArgument, "etcdserver: role name is empty"));

    /// <summary>The user name or password is wrong.</summary>
    public static readonly EtcdError AuthFailed = Add(new(EtcdErrorId.AuthFailed, StatusCode.InvalidArgument, "etcdserver: authentication failed, invalid user ID or password"));

    /// <summary>A grant without a permission.</summary>
    public static readonly EtcdError PermissionNotGiven = Add(new(EtcdErrorId.PermissionNotGiven, StatusCode.InvalidArgument, "etcdserver: permission not given"));

    /// <summary>The user lacks the permission.</summary>
    public static readonly EtcdError PermissionDenied = Add(new(EtcdErrorId.PermissionDenied, StatusCode.PermissionDenied, "etcdserver: permission denied"));

    /// <summary>A revoke of a role that the user does not have.</summary>
    public static readonly EtcdError RoleNotGranted = Add(new(EtcdErrorId.RoleNotGranted, StatusCode.FailedPrecondition, "etcdserver: role is not granted to the user"));

    /// <summary>A revoke of a permission that the role does not have.</summary>
    public static readonly EtcdError PermissionNotGranted = Add(new(EtcdErrorId.PermissionNotGranted, StatusCode.FailedPrecondition, "etcdserver: permission is not granted to the role"));

    /// <summary>A request for a token while authentication is off.</summary>
    public static readonly EtcdError AuthNotEnabled = Add(new(EtcdErrorId.AuthNotEnabled, StatusCode.FailedPrecondition, "etcdserver: authentication is not enabled"));

    /// <summary>The token is unknown or has expired.</summary>
    public static readonly EtcdError InvalidAuthToken = Add(new(EtcdErrorId.InvalidAuthToken, StatusCode.Unauthenticated, "etcdserver: invalid auth token"));

    /// <summary>A change that would lock root out.</summary>
    public static readonly EtcdError InvalidAuthManagement = Add(new(EtcdErrorId.InvalidAuthManagement, StatusCode.InvalidArgument, "etcdserver: invalid auth management"));

    /// <summary>Users or roles changed since the request was checked.</summary>
    public static readonly EtcdError AuthOldRevision = Add(new(EtcdErrorId.AuthOldRevision, StatusCode.InvalidArgument, "etcdserver: revision of auth store is old"));

    // State of the cluster.
    /// <summary>The member has no leader.</summary>
    public static readonly EtcdError NoLeader = Add(new(EtcdErrorId.NoLeader, StatusCode.Unavailable, "etcdserver: no leader"));

    /// <summary>The member is not the leader.</summary>
    public static readonly EtcdError NotLeader = Add(new(EtcdErrorId.NotLeader, StatusCode.FailedPrecondition, "etcdserver: not leader"));

    /// <summary>The leader changed while the request was waiting; it may have been carried out.</summary>
    public static readonly EtcdError LeaderChanged = Add(new(EtcdErrorId.LeaderChanged, StatusCode.Unavailable, "etcdserver: leader changed"));

    /// <summary>The cluster version does not support this call yet.</summary>
    public static readonly EtcdError NotCapable = Add(new(EtcdErrorId.NotCapable, StatusCode.FailedPrecondition, "etcdserver: not capable"));

    /// <summary>The member is shutting down.</summary>
    public static readonly EtcdError Stopped = Add(new(EtcdErrorId.Stopped, StatusCode.Unavailable, "etcdserver: server stopped"));

    /// <summary>The request timed out; it may have been carried out.</summary>
    public static readonly EtcdError Timeout = Add(new(EtcdErrorId.Timeout, StatusCode.Unavailable, "etcdserver: request timed out"));

    /// <summary>The request timed out because the leader was lost.</summary>
    public static readonly EtcdError TimeoutDueToLeaderFail = Add(new(EtcdErrorId.TimeoutDueToLeaderFail, StatusCode.Unavailable, "etcdserver: request timed out, possibly due to previous leader failure"));

    /// <summary>The request timed out because too few members could be reached.</summary>
    public static readonly EtcdError TimeoutDueToConnectionLost = Add(new(EtcdErrorId.TimeoutDueToConnectionLost, StatusCode.Unavailable, "etcdserver: request timed out, possibly due to connection lost"));

    /// <summary>The member did not apply the required entries in time.</summary>
    public static readonly EtcdError TimeoutWaitAppliedIndex = Add(new(EtcdErrorId.TimeoutWaitAppliedIndex, StatusCode.Unavailable, "etcdserver: request timed out, waiting for the applied index took too long"));

    /// <summary>Too few members are connected for the change.</summary>
    public static readonly EtcdError Unhealthy = Add(new(EtcdErrorId.Unhealthy, StatusCode.Unavailable, "etcdserver: unhealthy cluster"));

    /// <summary>A CORRUPT alarm is raised.</summary>
    public static readonly EtcdError Corrupt = Add(new(EtcdErrorId.Corrupt, StatusCode.DataLoss, "etcdserver: corrupt cluster"));

    /// <summary>Learners do not support this call.</summary>
    public static readonly EtcdError NotSupportedForLearner = Add(new(EtcdErrorId.NotSupportedForLearner, StatusCode.FailedPrecondition, "etcdserver: rpc not supported for learner"));

    /// <summary>The member cannot become leader.</summary>
    public static readonly EtcdError BadLeaderTransferee = Add(new(EtcdErrorId.BadLeaderTransferee, StatusCode.FailedPrecondition, "etcdserver: bad leader transferee"));

    // Downgrades.
    /// <summary>The version cannot be parsed.</summary>
    public static readonly EtcdError WrongDowngradeVersionFormat = Add(new(EtcdErrorId.WrongDowngradeVersionFormat, StatusCode.InvalidArgument, "etcdserver: wrong downgrade target version format"));

    /// <summary>The target is not the previous minor version.</summary>
    public static readonly EtcdError InvalidDowngradeTargetVersion = Add(new(EtcdErrorId.InvalidDowngradeTargetVersion, StatusCode.InvalidArgument, "etcdserver: invalid downgrade target version"));

    /// <summary>The cluster has no version yet.</summary>
    public static readonly EtcdError ClusterVersionUnavailable = Add(new(EtcdErrorId.ClusterVersionUnavailable, StatusCode.FailedPrecondition, "etcdserver: cluster version not found during downgrade"));

    /// <summary>A downgrade is under way.</summary>
    public static readonly EtcdError DowngradeInProcess = Add(new(EtcdErrorId.DowngradeInProcess, StatusCode.FailedPrecondition, "etcdserver: cluster has a downgrade job in progress"));

    /// <summary>There is no downgrade to cancel.</summary>
    public static readonly EtcdError NoInflightDowngrade = Add(new(EtcdErrorId.NoInflightDowngrade, StatusCode.FailedPrecondition, "etcdserver: no inflight downgrade job"));

    // Cancelled or timed out by the caller.
    /// <summary>The request was cancelled.</summary>
    public static readonly EtcdError Canceled = Add(new(EtcdErrorId.Canceled, StatusCode.Cancelled, "etcdserver: request canceled"));

    /// <summary>The request's deadline passed.</summary>
    public static readonly EtcdError DeadlineExceeded = Add(new(EtcdErrorId.DeadlineExceeded, StatusCode.DeadlineExceeded, "etcdserver: context deadline exceeded"));

    // Texts that are missing in etcd's own table, so clients see code Unknown.
    /// <summary>A downgrade action that does not exist.</summary>
    public static readonly EtcdError UnknownMethod = Add(new(EtcdErrorId.UnknownMethod, StatusCode.Unknown, "etcdserver: unknown method"));

    /// <summary>The transfer of leadership timed out.</summary>
    public static readonly EtcdError TimeoutLeaderTransfer = Add(new(EtcdErrorId.TimeoutLeaderTransfer, StatusCode.Unknown, "etcdserver: request timed out, leader transfer took too long"));

    /// <summary>A keep-alive reached a leader that cannot prove it still leads.</summary>
    public static readonly EtcdError LessorNotPrimary = Add(new(EtcdErrorId.LessorNotPrimary, StatusCode.Unknown, "not a primary lessor"));

    /// <summary>The change concerns a member id that was removed before.</summary>
    public static readonly EtcdError MemberIdRemoved = Add(new(EtcdErrorId.MemberIdRemoved, StatusCode.Unknown, "membership: ID removed"));

    /// <summary>The user was created without a password.</summary>
    public static readonly EtcdError NoPasswordUser = Add(new(EtcdErrorId.NoPasswordUser, StatusCode.Unknown, "auth: authentication failed, password was given for no password user"));

    /// <summary>The member only has the public key for tokens, so it cannot issue them.</summary>
    public static readonly EtcdError TokenSigningVerifyOnly = Add(new(EtcdErrorId.TokenSigningVerifyOnly, StatusCode.Unknown, "auth: token signing attempted with verify-only key"));

    /// <summary>Proclaim or resign without the leader key.</summary>
    public static readonly EtcdError ElectionMissingLeaderKey = Add(new(EtcdErrorId.ElectionMissingLeaderKey, StatusCode.Unknown, "\"leader\" field must be provided"));

    /// <summary>Proclaim by a candidate that does not lead.</summary>
    public static readonly EtcdError ElectionNotLeader = Add(new(EtcdErrorId.ElectionNotLeader, StatusCode.Unknown, "election: not leader"));

    /// <summary>The election has no leader.</summary>
    public static readonly EtcdError ElectionNoLeader = Add(new(EtcdErrorId.ElectionNoLeader, StatusCode.Unknown, "election: no leader"));

    /// <summary>The lease expired while waiting for the lock.</summary>
    public static readonly EtcdError LockSessionExpired = Add(new(EtcdErrorId.LockSessionExpired, StatusCode.Unknown, "mutex: session is expired"));

    // Reasons for a watch's cancellation; never the status of a call.
    /// <summary>A watch whose range end is not above its key.</summary>
    public static readonly EtcdError WatcherEmptyRange = Add(new(EtcdErrorId.WatcherEmptyRange, StatusCode.Unknown, "mvcc: watcher range is empty"));

    /// <summary>The watch id chosen by the client is already in use on its stream.</summary>
    public static readonly EtcdError WatcherDuplicateId = Add(new(EtcdErrorId.WatcherDuplicateId, StatusCode.Unknown, "mvcc: duplicate watch ID provided on the WatchStream"));

    // Range streams.
    /// <summary>A range stream that is not ordered by key.</summary>
    public static readonly EtcdError RangeStreamSortOrder = Add(new(EtcdErrorId.RangeStreamSortOrder, StatusCode.Unimplemented, "RangeStream does not support custom sort orders"));

    /// <summary>A range stream with revision filters.</summary>
    public static readonly EtcdError RangeStreamRevisionFilters = Add(new(EtcdErrorId.RangeStreamRevisionFilters, StatusCode.Unimplemented, "RangeStream does not support revision filters"));

    // Only this project's server sends these.
    /// <summary>The member is stalled and refused the call without running it. Another member may serve it.</summary>
    public static readonly EtcdError MemberStalled = Add(new(EtcdErrorId.MemberStalled, StatusCode.Unavailable, "etcdserver: member is stalled"));

    /// <summary>The member lacks the key for the call's token, and cannot reach its issuer. The call did not run, and another member may serve it.</summary>
    public static readonly EtcdError IssuerUnavailable = Add(new(EtcdErrorId.IssuerUnavailable, StatusCode.Unavailable, "etcdserver: signing keys of the token issuer are unavailable"));

    // Must stay below the members, which fill the table.
    private static readonly FrozenDictionary<string, EtcdError> ByText =
        Table.ToFrozenDictionary(error => error.Text, StringComparer.Ordinal);

    /// <summary>All errors, in the order of <see cref="EtcdErrorId"/>.</summary>
    public static IReadOnlyList<EtcdError> All { get; } = Table.AsReadOnly();

    /// <summary>Finds the error with exactly this text, as etcd's clients do for a received status.</summary>
    public static bool TryFromText(string text, [NotNullWhen(true)] out EtcdError? error) =>
        ByText.TryGetValue(text, out error);

    private static EtcdError Add(EtcdError error)
    {
        Table.Add(error);
        return error;
    }
}
