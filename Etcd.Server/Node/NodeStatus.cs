using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Node;

/// <summary>The raft status that the owner of raft publishes. Any thread may read it; only the owner writes.</summary>
internal sealed class NodeStatus
{
    private long _term;
    private long _leader;
    private long _lastLeader;
    private long _committed;
    private long _leadsIn;
    private bool _readsAreLocal;
    private bool _leaderLacksExtensions;

    public Term Term => new((ulong)Volatile.Read(ref _term));

    public MemberId Leader => new((ulong)Volatile.Read(ref _leader));

    /// <summary>The leader, or the one that was lost last.</summary>
    public MemberId LastLeader => new((ulong)Volatile.Read(ref _lastLeader));

    /// <summary>
    /// The leader as clients see it. A fast election forgets the leader early, which must not fail health checks or calls that require one.
    /// </summary>
    public MemberId ReportedLeader => Leader is { IsNone: false } leader ? leader : ReportsLastLeader ? LastLeader : MemberId.None;

    /// <summary>Whether a fast election began less than an election timeout ago.</summary>
    public bool ReportsLastLeader
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    /// <summary>The term in which this member leads; zero if it does not.</summary>
    public Term LeadsIn => new((ulong)Volatile.Read(ref _leadsIn));

    public LogIndex Committed => new((ulong)Volatile.Read(ref _committed));

    /// <summary>Whether this member, as a sole voter, knows the read index without asking anyone.</summary>
    public bool ReadsAreLocal => Volatile.Read(ref _readsAreLocal);

    /// <summary>Whether there is a leader, and it runs etcd.</summary>
    public bool LeaderLacksExtensions => Volatile.Read(ref _leaderLacksExtensions);

    /// <summary>Why this member cannot serve; null if it can.</summary>
    public Outage? Outage
    {
        get => Volatile.Read(ref field);
        set => Volatile.Write(ref field, value);
    }

    public void Publish(IRaft raft)
    {
        Volatile.Write(ref _term, (long)raft.Term.Value);
        Volatile.Write(ref _leader, (long)raft.Leader.Value);
        Volatile.Write(ref _leadsIn, (long)(raft.Role == RaftRole.Leader ? raft.Term.Value : 0));
        Volatile.Write(ref _committed, (long)raft.Committed.Value);
        Volatile.Write(ref _readsAreLocal, raft.LocalReadIndex is not null);
        Volatile.Write(ref _leaderLacksExtensions, !raft.Leader.IsNone && !raft.LeaderHasExtensions);
        if (!raft.Leader.IsNone)
            Volatile.Write(ref _lastLeader, (long)raft.Leader.Value);
    }
}
