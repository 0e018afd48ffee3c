using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Client;

/// <summary>A member of the cluster.</summary>
/// <param name="Id">Its id.</param>
/// <param name="Name">Its name; empty until the member has started.</param>
/// <param name="PeerUrls">The URLs that other members use.</param>
/// <param name="ClientUrls">The URLs that clients use.</param>
/// <param name="IsLearner">Whether it is a learner, which does not vote.</param>
public sealed record EtcdMember(ulong Id, string Name, IReadOnlyList<string> PeerUrls, IReadOnlyList<string> ClientUrls, bool IsLearner)
{
    internal static EtcdMember From(Member member) =>
        new(member.ID, member.Name, [.. member.PeerURLs], [.. member.ClientURLs], member.IsLearner);
}

/// <summary>The status that a member reports about itself.</summary>
/// <param name="Header">The member that responded, and the revision of its store.</param>
/// <param name="Version">The version of the server program.</param>
/// <param name="Leader">The id of the leader that it follows; 0 for none.</param>
/// <param name="IsLearner">Whether it is a learner, which does not vote.</param>
/// <param name="DbSizeBytes">The size of its store, in bytes.</param>
/// <param name="DbSizeInUseBytes">How many of these bytes are in use.</param>
/// <param name="RaftIndex">The committed index.</param>
/// <param name="RaftAppliedIndex">The applied index.</param>
/// <param name="Errors">The problems that it reports, such as alarms.</param>
public sealed record EtcdMemberStatus(
    EtcdHeader Header,
    string Version,
    ulong Leader,
    bool IsLearner,
    long DbSizeBytes,
    long DbSizeInUseBytes,
    ulong RaftIndex,
    ulong RaftAppliedIndex,
    IReadOnlyList<string> Errors)
{
    /// <summary>The quota for <see cref="DbSizeBytes"/>; 0 if the member does not report it (before v3.6).</summary>
    public long DbSizeQuotaBytes { get; init; }

    internal static EtcdMemberStatus From(StatusResponse status) => new(
        EtcdHeader.From(status.Header),
        status.Version,
        status.Leader,
        status.IsLearner,
        status.DbSize,
        status.DbSizeInUse,
        status.RaftIndex,
        status.RaftAppliedIndex,
        [.. status.Errors])
    {
        DbSizeQuotaBytes = status.DbSizeQuota,
    };
}
