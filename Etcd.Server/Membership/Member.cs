using Etcd.Server.Primitives;

namespace Etcd.Server.Membership;

/// <summary>One member of the cluster, as replicated to every member. Immutable.</summary>
/// <param name="Id">Its id.</param>
/// <param name="PeerUrls">Its peer URLs.</param>
/// <param name="IsLearner">Whether it is a learner: it receives entries but does not vote.</param>
/// <param name="Name">Its name; empty until it has started for the first time and published it.</param>
/// <param name="ClientUrls">Its client URLs; empty until published.</param>
internal sealed record Member(
    MemberId Id,
    IReadOnlyList<string> PeerUrls,
    bool IsLearner,
    string Name,
    IReadOnlyList<string> ClientUrls)
{
    /// <summary>
    /// Whether the member has announced that it runs this server. etcd stops at the commands of a live restore. It also resets a lease's
    /// checkpoint at a renewal only with the feature gate LeaseCheckpoint, which other members cannot see.
    /// </summary>
    public bool HasExtensions { get; init; }

    /// <summary>Whether it has published its name, which it does at its first start.</summary>
    public bool IsStarted => Name.Length > 0;
}
