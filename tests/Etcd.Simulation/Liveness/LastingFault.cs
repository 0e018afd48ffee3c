using Etcd.Server.Primitives;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Faults;

namespace Etcd.Simulation.Liveness;

internal enum FaultKind
{
    SlowDisk,
    AllDisksSlow,
    StalledSync,
    StalledWrite,
    StalledApply,
    Pause,
    Crash,
    Blackhole,

    /// <summary>A one-way partition: nothing reaches the victim.</summary>
    DropInbound,

    /// <summary>A one-way partition: nothing leaves the victim.</summary>
    DropOutbound,

    /// <summary>A follower and the leader cannot reach each other; both reach all other members.</summary>
    CutLeaderLink,

    /// <summary>The victim is down until it needs a snapshot, and returns over a slow link.</summary>
    Laggard,

    /// <summary>A follower is told again and again that the leader refuses connections, though their link works.</summary>
    MistakenFollower,

    /// <summary>The link between a follower and the leader keeps failing with refused connections, and recovering.</summary>
    FlappingLink,
}

/// <summary>The parameters of a fault that lasts while liveness is checked.</summary>
internal sealed record LastingFault(FaultKind Kind)
{
    /// <summary>Whether the leader is among the victims.</summary>
    public bool HitsLeader { get; init; }

    /// <summary>How many members it hits, as far as they are a minority.</summary>
    public int Victims { get; init; } = 1;

    public int Seconds { get; init; } = 9;

    /// <summary>The background load, which arrives through one healthy member.</summary>
    public int PutsPerSecond { get; init; } = 10;

    /// <summary>The mean duration of a slow disk's fsync; zero if no disk is slow.</summary>
    public int SyncMs { get; init; }

    /// <summary>The bandwidth of a laggard's link, as a percentage of the write rate.</summary>
    public int LinkPercent { get; init; }

    public static LastingFault Draw(SimRandom random)
    {
        var fault = new LastingFault(random.Pick(Enum.GetValues<FaultKind>()))
        {
            HitsLeader = random.Chance(0.6),
            Victims = random.Next(1, 4),
            Seconds = random.Next(8, 15),
        };
        return fault.Kind switch
        {
            FaultKind.SlowDisk or FaultKind.AllDisksSlow =>
                fault with { SyncMs = (int)random.LogUniform(20, 300), PutsPerSecond = (int)random.LogUniform(10, 300) },
            FaultKind.Laggard => fault with { Seconds = 3, PutsPerSecond = random.Next(50, 100), LinkPercent = random.Next(150, 400) },
            FaultKind.CutLeaderLink or FaultKind.MistakenFollower or FaultKind.FlappingLink => fault with { HitsLeader = false },
            _ => fault,
        };
    }

    /// <summary>Adds this fault to a run, and removes from the run whatever may legitimately fail or delay a request.</summary>
    public SwarmOptions AddTo(SwarmOptions options)
    {
        var defaults = new SwarmOptions();
        return options with
        {
            Lasting = this,

            // The random faults only vary the state from which this one starts.
            FaultSeconds = options.FaultSeconds / 6,
            DownMsMax = Math.Min(options.DownMsMax, 500),
            Clients = 1,
            RetryingClients = Math.Min(options.RetryingClients, 1),
            ThinkMsMax = 1000,
            Watchers = Math.Min(options.Watchers, 1),
            CheckpointEntries = Math.Max(options.CheckpointEntries, 100),

            // The majority must be healthy and stay a majority.
            Members = Math.Max(options.Members, 3),
            StepMsMax = Math.Min(options.StepMsMax, 1),
            SyncMsMax = Math.Min(options.SyncMsMax, 5),
            MembershipRate = 0,
            TransferRate = 0,
            DiskLossRate = 0,
            DamageRate = 0,

            // These refuse requests or drop leases by design.
            RightsRate = 0,
            QuotaBytes = 0,
            HeapBytesMin = 0,
            RestoreRate = 0,

            // Tiny limits drop proposals, and without pre-vote a partitioned member deposes the leader (Raft thesis 9.6).
            PreVote = true,
            MessageBytesMax = defaults.MessageBytesMax,
            InflightMessagesMax = defaults.InflightMessagesMax,
            InflightBytesMax = Limits.PeerInflightBytesMax,
            UncommittedBytesMax = defaults.UncommittedBytesMax,
            UnappliedBytesMax = defaults.UnappliedBytesMax,
            CatchUpBytesMax = defaults.CatchUpBytesMax,

            // Scaled down with the store: a snapshot transfer must outlast the entries that are always retained.
            CatchUpEntries = Kind == FaultKind.Laggard ? PutsPerSecond / 2 : defaults.CatchUpEntries,
        };
    }
}
