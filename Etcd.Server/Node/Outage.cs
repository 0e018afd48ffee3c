using Etcd.Protocol.Errors;

namespace Etcd.Server.Node;

/// <summary>Why a member cannot serve writes and linearizable reads.</summary>
/// <param name="Name">The value of the metric's label.</param>
/// <param name="Cause">The cause in words, for operators.</param>
/// <param name="Refusal">The error for new calls. Clients retry it, so no request that may be in the log must ever get it.</param>
internal sealed record Outage(string Name, string Cause, EtcdError Refusal)
{
    public static readonly Outage Disk = new("disk", "a write to the WAL is not completing", EtcdErrors.MemberStalled);
    public static readonly Outage Apply = new("apply", "committed entries are not being applied", EtcdErrors.MemberStalled);
    public static readonly Outage Behind = new("behind", "waiting for a snapshot or entries from the leader", EtcdErrors.MemberStalled);
    public static readonly Outage DataDirectory = new("data_directory", "the data directory was deleted, moved or replaced", EtcdErrors.MemberStalled);
    public static readonly Outage NoLeader = new("no_leader", "no leader is reachable", EtcdErrors.NoLeader);

    public static IReadOnlyList<Outage> All { get; } = [Disk, Apply, Behind, DataDirectory, NoLeader];

    /// <summary>Whether the member's state is stalled, although the rest of the cluster may make progress.</summary>
    public bool IsStall => Refusal == EtcdErrors.MemberStalled;

    /// <summary>The text for Status and the health endpoints.</summary>
    public string Text => IsStall ? $"{Refusal.Text}: {Cause}" : Refusal.Text;

    public static bool IsRefusal(EtcdError error) => error == EtcdErrors.MemberStalled || error == EtcdErrors.NoLeader;
}
