using Etcd.Server.Primitives;

namespace Etcd.Server.Membership;

/// <summary>
/// The cluster's members and agreed version as of the last applied entry. Only the apply thread changes it; readers on any thread take
/// <see cref="Current"/>, which is immutable.
/// </summary>
/// <param name="clusterId">The cluster's id.</param>
internal sealed class ClusterState(ulong clusterId)
{
    private Snapshot _current = new([], null, []);

    /// <summary>The cluster's id, computed from its initial members.</summary>
    public ulong ClusterId { get; } = clusterId;

    /// <summary>The members and the version at one point of the log.</summary>
    public Snapshot Current => Volatile.Read(ref _current);

    /// <summary>Adds a member, or replaces its data.</summary>
    public void Put(Member member)
    {
        Snapshot current = _current;
        IEnumerable<Member> others = current.Members.Where(m => m.Id != member.Id);
        Publish(current with { Members = [.. others.Append(member).OrderBy(m => m.Id.Value)] });
    }

    /// <summary>Removes a member. Its id is never reused: a node that still uses it learns that it was removed.</summary>
    public void Remove(MemberId id) => Publish(_current with
    {
        Members = [.. _current.Members.Where(m => m.Id != id)],
        Removed = [.. _current.Removed.Append(id).Distinct().OrderBy(r => r.Value)],
    });

    /// <summary>Replaces everything after a snapshot was installed.</summary>
    /// <param name="members">The members.</param>
    /// <param name="removed">The ids of former members.</param>
    /// <param name="version">The agreed version; null if there is none.</param>
    /// <param name="downgrade">The downgrade; null if there never was one.</param>
    public void Replace(IEnumerable<Member> members, IEnumerable<MemberId> removed, string? version, Downgrade? downgrade) =>
        Publish(new Snapshot([.. members.OrderBy(m => m.Id.Value)], version, [.. removed.OrderBy(r => r.Value)], downgrade));

    /// <summary>Sets a member's published name and client URLs. No effect if it is not a member.</summary>
    /// <param name="id">The member.</param>
    /// <param name="name">Its name.</param>
    /// <param name="clientUrls">Its client URLs.</param>
    /// <param name="hasExtensions">See <see cref="Member.HasExtensions"/>.</param>
    public void SetAttributes(MemberId id, string name, IReadOnlyList<string> clientUrls, bool hasExtensions = false)
    {
        if (_current.Members.FirstOrDefault(m => m.Id == id) is { } member)
            Put(member with { Name = name, ClientUrls = clientUrls, HasExtensions = hasExtensions });
    }

    /// <summary>Sets the agreed version, such as "3.7.0".</summary>
    public void SetVersion(string version) => Publish(_current with { Version = version });

    /// <summary>Records the begin or the end of a downgrade.</summary>
    /// <param name="downgrade">The downgrade; <see cref="Downgrade.None"/> if it has ended.</param>
    public void SetDowngrade(Downgrade downgrade) => Publish(_current with { Downgrade = downgrade });

    private void Publish(Snapshot next) => Volatile.Write(ref _current, next);

    /// <summary>The membership at one point of the log.</summary>
    /// <param name="Members">Ascending by id.</param>
    /// <param name="Version">The agreed version; null until there is one.</param>
    /// <param name="Removed">Ids of former members, ascending.</param>
    /// <param name="Downgrade">The current or last downgrade; null if there never was one.</param>
    public sealed record Snapshot(
        IReadOnlyList<Member> Members, string? Version, IReadOnlyList<MemberId> Removed, Downgrade? Downgrade = null)
    {
        /// <summary>Whether the cluster version is below 3.6, so that etcd 3.5 can join or replace a member at any time.</summary>
        public bool AdmitsEtcd35 => Version is not null && EtcdVersion.StorageOf(Version) is null;

        public MemberId[] Voters() => [.. Members.Where(static m => !m.IsLearner).Select(static m => m.Id)];

        /// <summary>The member with an id; null if there is none.</summary>
        public Member? Find(MemberId id)
        {
            // Every call checks whether this member is a learner, so avoid delegates and enumerators.
            for (int i = 0; i < Members.Count; i++)
            {
                if (Members[i].Id == id)
                    return Members[i];
            }

            return null;
        }
    }
}
