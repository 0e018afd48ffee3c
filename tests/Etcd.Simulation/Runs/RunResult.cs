using Etcd.Simulation.Checkers;
using Etcd.Simulation.Faults;
using Etcd.Simulation.Volumes;

namespace Etcd.Simulation.Runs;

/// <summary>The result of a run that broke no rule.</summary>
internal sealed record RunResult(SwarmOptions Options, ulong TraceHash, TimeSpan Simulated, RunCounts Counts);

/// <summary>How much a run did.</summary>
internal readonly record struct RunCounts(
    long Events, long Messages, long Entries, long Answers, long Reads, int Elections, int Faults, long Snapshots, int MembershipChanges)
{
    /// <summary>Events that watches got.</summary>
    public long WatchEvents { get; init; }

    /// <summary>Watches that were cancelled because their next revisions were compacted.</summary>
    public int WatchCompactions { get; init; }

    /// <summary>Requests that the rights did not allow.</summary>
    public long Denials { get; init; }

    /// <summary>Requests that were refused for lack of space.</summary>
    public long NoSpace { get; init; }

    /// <summary>Members that stopped because their state did not fit into their memory.</summary>
    public int MemoryStops { get; init; }

    /// <summary>Disks that were replaced by empty ones.</summary>
    public int LostDisks { get; init; }

    /// <summary>Members that took the place of one that had lost its disk.</summary>
    public int Replacements { get; init; }

    /// <summary>Saved states that the running cluster went back to.</summary>
    public int Restores { get; init; }

    public PathCounts<FailoverPath> Failover { get; init; }

    public PathCounts<VolumePath> Volumes { get; init; }

    public static RunCounts operator +(RunCounts a, RunCounts b) => new(
        a.Events + b.Events,
        a.Messages + b.Messages,
        a.Entries + b.Entries,
        a.Answers + b.Answers,
        a.Reads + b.Reads,
        a.Elections + b.Elections,
        a.Faults + b.Faults,
        a.Snapshots + b.Snapshots,
        a.MembershipChanges + b.MembershipChanges)
    {
        WatchEvents = a.WatchEvents + b.WatchEvents,
        WatchCompactions = a.WatchCompactions + b.WatchCompactions,
        Denials = a.Denials + b.Denials,
        NoSpace = a.NoSpace + b.NoSpace,
        MemoryStops = a.MemoryStops + b.MemoryStops,
        LostDisks = a.LostDisks + b.LostDisks,
        Replacements = a.Replacements + b.Replacements,
        Restores = a.Restores + b.Restores,
        Failover = a.Failover + b.Failover,
        Volumes = a.Volumes + b.Volumes,
    };

    public override string ToString() =>
        $"{Events} events, {Messages} messages, {Entries} entries, {Answers} commands answered, {Reads} reads, {Elections} elections, {Faults} faults, {Snapshots} snapshots, {MembershipChanges} changes of the members, "
        + $"{WatchEvents} events watched, {WatchCompactions} watches too late, {Denials} denials, {NoSpace} times no space, "
        + $"{MemoryStops} stops for memory,  {LostDisks} disks lost, {Replacements} members replaced, {Restores} restores"
        + $"; {Failover}; {Volumes}";
}
