namespace Etcd.Protocol.Errors;

/// <summary>
/// Identifies each error of <see cref="EtcdErrors"/>, so that code can switch on it. The numbers are valid within this process only; they appear
/// neither on the wire nor on disk.
/// </summary>
public enum EtcdErrorId
{
    /// <summary>A request without a key.</summary>
    EmptyKey,

    /// <summary>A put that keeps value or lease of a key that does not exist.</summary>
    KeyNotFound,

    /// <summary>A put with a value that also asks to keep the value.</summary>
    ValueProvided,

    /// <summary>A put with a lease that also asks to keep the lease.</summary>
    LeaseProvided,

    /// <summary>A transaction above the configured number of operations.</summary>
    TooManyOps,

    /// <summary>A transaction that changes a key twice.</summary>
    DuplicateKey,

    /// <summary>The client's version header is not valid UTF-8.</summary>
    InvalidClientApiVersion,

    /// <summary>A sort order or target that does not exist.</summary>
    InvalidSortOption,

    /// <summary>The requested revision was compacted.</summary>
    Compacted,

    /// <summary>The requested revision is in the future.</summary>
    FutureRevision,

    /// <summary>The store has exceeded its quota.</summary>
    NoSpace,

    /// <summary>The lease does not exist.</summary>
    LeaseNotFound,

    /// <summary>The lease id chosen by the client is already in use.</summary>
    LeaseExists,

    /// <summary>The lease's time to live is too long.</summary>
    LeaseTtlTooLarge,

    /// <summary>The watch stream was cancelled.</summary>
    WatchCanceled,

    /// <summary>The member is already in the cluster.</summary>
    MemberExists,

    /// <summary>Another member has one of the peer addresses.</summary>
    PeerUrlExists,

    /// <summary>The change would leave no quorum of running members.</summary>
    MemberNotEnoughStarted,

    /// <summary>Peer addresses that cannot be parsed.</summary>
    MemberBadUrls,

    /// <summary>The member does not exist.</summary>
    MemberNotFound,

    /// <summary>The member to promote is not a learner.</summary>
    MemberNotLearner,

    /// <summary>The learner lags too far behind to be promoted.</summary>
    LearnerNotReady,

    /// <summary>The cluster has the maximum number of learners.</summary>
    TooManyLearners,

    /// <summary>The peer belongs to another cluster.</summary>
    ClusterIdMismatch,

    /// <summary>The request is too large.</summary>
    RequestTooLarge,

    /// <summary>Too many committed entries are waiting to be applied.</summary>
    TooManyRequests,

    /// <summary>Authentication cannot be turned on without a root user.</summary>
    RootUserNotExist,

    /// <summary>Authentication cannot be turned on while the root user lacks the root role.</summary>
    RootRoleNotExist,

    /// <summary>The user already exists.</summary>
    UserAlreadyExists,

    /// <summary>A request without a user name.</summary>
    UserEmpty,

    /// <summary>The user does not exist.</summary>
    UserNotFound,

    /// <summary>The role already exists.</summary>
    RoleAlreadyExists,

    /// <summary>The role does not exist.</summary>
    RoleNotFound,

    /// <summary>A request without a role name.</summary>
    RoleEmpty,

    /// <summary>The user name or password is wrong.</summary>
    AuthFailed,

    /// <summary>A grant without a permission.</summary>
    PermissionNotGiven,

    /// <summary>The user lacks the permission.</summary>
    PermissionDenied,

    /// <summary>A revoke of a role that the user does not have.</summary>
    RoleNotGranted,

    /// <summary>A revoke of a permission that the role does not have.</summary>
    PermissionNotGranted,

    /// <summary>A request for a token while authentication is off.</summary>
    AuthNotEnabled,

    /// <summary>The token is unknown or has expired.</summary>
    InvalidAuthToken,

    /// <summary>A change that would lock root out.</summary>
    InvalidAuthManagement,

    /// <summary>Users or roles changed since the request was checked.</summary>
    AuthOldRevision,

    /// <summary>The member has no leader.</summary>
    NoLeader,

    /// <summary>The member is not the leader.</summary>
    NotLeader,

    /// <summary>The leader changed while the request was waiting; it may have been carried out.</summary>
    LeaderChanged,

    /// <summary>The cluster version does not support this call yet.</summary>
    NotCapable,

    /// <summary>The member is shutting down.</summary>
    Stopped,

    /// <summary>The request timed out; it may have been carried out.</summary>
    Timeout,

    /// <summary>The request timed out because the leader was lost.</summary>
    TimeoutDueToLeaderFail,

    /// <summary>The request timed out because too few members could be reached.</summary>
    TimeoutDueToConnectionLost,

    /// <summary>The member did not apply the required entries in time.</summary>
    TimeoutWaitAppliedIndex,

    /// <summary>Too few members are connected for the change.</summary>
    Unhealthy,

    /// <summary>A CORRUPT alarm is raised.</summary>
    Corrupt,

    /// <summary>Learners do not support this call.</summary>
    NotSupportedForLearner,

    /// <summary>The member cannot become leader.</summary>
    BadLeaderTransferee,

    /// <summary>The version cannot be parsed.</summary>
    WrongDowngradeVersionFormat,

    /// <summary>The target is not the previous minor version.</summary>
    InvalidDowngradeTargetVersion,

    /// <summary>The cluster has no version yet.</summary>
    ClusterVersionUnavailable,

    /// <summary>A downgrade is under way.</summary>
    DowngradeInProcess,

    /// <summary>There is no downgrade to cancel.</summary>
    NoInflightDowngrade,

    /// <summary>The request was cancelled.</summary>
    Canceled,

    /// <summary>The request's deadline passed.</summary>
    DeadlineExceeded,

    /// <summary>A downgrade action that does not exist.</summary>
    UnknownMethod,

    /// <summary>The transfer of leadership timed out.</summary>
    TimeoutLeaderTransfer,

    /// <summary>A keep-alive reached a leader that cannot prove it still leads.</summary>
    LessorNotPrimary,

    /// <summary>The change concerns a member id that was removed before.</summary>
    MemberIdRemoved,

    /// <summary>The user was created without a password.</summary>
    NoPasswordUser,

    /// <summary>The member only has the public key for tokens, so it cannot issue them.</summary>
    TokenSigningVerifyOnly,

    /// <summary>Proclaim or resign without the leader key.</summary>
    ElectionMissingLeaderKey,

    /// <summary>Proclaim by a candidate that does not lead.</summary>
    ElectionNotLeader,

    /// <summary>The election has no leader.</summary>
    ElectionNoLeader,

    /// <summary>The lease expired while waiting for the lock.</summary>
    LockSessionExpired,

    /// <summary>A watch whose range end is not above its key.</summary>
    WatcherEmptyRange,

    /// <summary>The watch id chosen by the client is already in use on its stream.</summary>
    WatcherDuplicateId,

    /// <summary>A range stream that is not ordered by key.</summary>
    RangeStreamSortOrder,

    /// <summary>A range stream with revision filters.</summary>
    RangeStreamRevisionFilters,

    /// <summary>The member is stalled and refused the call without running it. Another member may serve it.</summary>
    MemberStalled,

    /// <summary>The member lacks the key for the call's token, and cannot reach its issuer. The call did not run, and another member may serve it.</summary>
    IssuerUnavailable,
}
