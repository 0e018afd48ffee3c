using Etcd.Server.Apply;
using Etcd.Server.Commands;
using Etcd.Server.Membership;
using Etcd.Server.Raft;

namespace Etcd.Server.DataDirectory.TakeOver;

/// <summary>
/// Computes the membership at a position in the log from an earlier one and the entries in between, as the members applied them. For etcd's
/// folders: a 3.5 database is incomplete (names, client URLs, promotions, some removals), because 3.5 relies on the log.
/// </summary>
internal static class MembershipReplay
{
    /// <summary>Whether an entry can change the membership.</summary>
    /// <param name="entry">An entry with its data.</param>
    public static bool Concerns(in Entry entry) => entry.Type == EntryType.ConfChange
        || (entry.Type == EntryType.Normal && CommandReader.PeekField(entry.Data.Span) is LegacyRequest.MethodField or CommandFields.ClusterMemberAttrSet);

    /// <summary>Replays the entries.</summary>
    /// <param name="before">The earlier membership.</param>
    /// <param name="entries">The entries after it. Those that do not concern the membership may lack data.</param>
    public static ClusterState.Snapshot Run(ClusterState.Snapshot before, IEnumerable<Entry> entries)
    {
        var cluster = new ClusterState(clusterId: 0);
        cluster.Replace(before.Members, before.Removed, before.Version, before.Downgrade);
        var changes = new MembershipApplier(cluster, learnersMax: int.MaxValue);
        foreach (Entry entry in entries.Where(static e => !e.Data.IsEmpty))
        {
            if (entry.Type == EntryType.ConfChange)
                changes.Apply(ConfChangeCommand.Decode(entry.Data.Span));
            else if (entry.Type == EntryType.Normal)
                Apply(CommandReader.Read(entry.Data), cluster);
        }

        return cluster.Current;
    }

    private static void Apply(in CommandReader command, ClusterState cluster)
    {
        if (command.Field == LegacyRequest.MethodField)
        {
            LegacyRequest.Apply(command.Payload.Span, cluster);
        }
        else if (command.Field == CommandFields.ClusterMemberAttrSet)
        {
            AttributesCommand.Apply(command.Payload.Span, cluster);
        }
    }
}
