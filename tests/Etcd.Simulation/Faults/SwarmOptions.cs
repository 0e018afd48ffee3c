using System.Globalization;
using System.Reflection;
using System.Text;
using Etcd.Server.Primitives;
using Etcd.Server.Watch;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Liveness;
using Etcd.Simulation.Network;

namespace Etcd.Simulation.Faults;

/// <summary>
/// The parameters of one run: the cluster's size and settings, the load, and the rate of each fault. All are drawn from the seed, with each fault
/// independently on or off: runs with a few frequent faults find more than runs with a little of everything ("swarm testing", Groce et al.). Rates
/// are events per simulated second, 0 for never; times are milliseconds.
/// </summary>
internal sealed record SwarmOptions
{
    public int Members { get; init; } = 3;

    public int FaultSeconds { get; init; } = 20;

    public bool PreVote { get; init; } = true;

    public int MessageBytesMax { get; init; } = 1024 * 1024;

    public int InflightMessagesMax { get; init; } = 512;

    public int CatchUpEntries { get; init; } = 5000;

    public long CatchUpBytesMax { get; init; } = Limits.CatchUpBytesMax;

    public long InflightBytesMax { get; init; }

    public long UncommittedBytesMax { get; init; } = 1L << 30;

    /// <summary>An entry counts with its data plus 160 bytes. Below that, a member accepts nothing while any entry waits to be applied.</summary>
    public long UnappliedBytesMax { get; init; } = Limits.UnappliedBytesMax;

    public int SegmentBytes { get; init; } = 16 * 1024;

    /// <summary>The maximum time between a wake-up and the step.</summary>
    public double StepMsMax { get; init; } = 0.1;

    public double SyncMsMin { get; init; } = 0.1;

    public double SyncMsMax { get; init; } = 5;

    public double NetMsMin { get; init; } = 0.1;

    public double NetMsMax { get; init; } = 10;

    public double Loss { get; init; }

    public double Doubling { get; init; }

    public double Reordering { get; init; }

    public int LinkQueueMax { get; init; } = 4096;

    public double SnapshotBreaks { get; init; }

    public double CrashRate { get; init; }

    /// <summary>The share of crashes in which the machine loses power, and with it all unsynced data.</summary>
    public double PowerShare { get; init; } = 0.5;

    /// <summary>The share of crashes that hit in the middle of disk operations, a few operations from now.</summary>
    public double AtDiskShare { get; init; } = 0.5;

    public double AllCrashRate { get; init; }

    public double DownMsMax { get; init; } = 2000;

    public double PartitionRate { get; init; }

    public double OneWayShare { get; init; }

    public double PartitionMsMax { get; init; } = 5000;

    public double PauseRate { get; init; }

    public double PauseMsMax { get; init; } = 4000;

    /// <summary>The maximum deviation of a clock's rate, ppm.</summary>
    public int DriftPpm { get; init; }

    public double ClockJumpRate { get; init; }

    public double SlowDiskRate { get; init; }

    public double SyncFailRate { get; init; }

    public double NoSpaceRate { get; init; }

    /// <summary>How often one machine's disk flips a bit of the store.</summary>
    public double DamageRate { get; init; }

    /// <summary>How often a machine comes back with an empty disk. Members without data then ask the others before they start.</summary>
    public double DiskLossRate { get; init; }

    /// <summary>Whether such a member has itself replaced (--rejoin-after-data-loss); otherwise an operator removes it.</summary>
    public bool Rejoins { get; init; }

    public double MembershipRate { get; init; }

    public double TransferRate { get; init; }

    public int Clients { get; init; } = 3;

    public double ThinkMsMax { get; init; } = 200;

    public int Keys { get; init; } = 8;

    public int ValueBytesMax { get; init; } = 64;

    public bool Compacts { get; init; }

    /// <summary>Entries between two checkpoints of the store.</summary>
    public int CheckpointEntries { get; init; } = 10_000;

    public bool Leases { get; init; }

    /// <summary>How long a lease runs before its remaining TTL is recorded in the log.</summary>
    public int LeaseCheckpointSeconds { get; init; } = Limits.LeaseCheckpointSeconds;

    /// <summary>The probability that an initial member loses power while it creates its log.</summary>
    public double BirthCrashes { get; init; }

    /// <summary>Whether a minority stays down in the second phase until the majority has made progress alone.</summary>
    public bool MinorityStaysAway { get; init; }

    /// <summary>The share of requests that are transactions of several operations, or reads of ranges and of the past.</summary>
    public double WideShare { get; init; }

    /// <summary>Changes of users and their rights per second; zero if authentication stays off.</summary>
    public double RightsRate { get; init; }

    /// <summary>How many clients watch.</summary>
    public int Watchers { get; init; }

    /// <summary>How long a watching client takes at most to read a response.</summary>
    public double WatchReadMsMax { get; init; } = 1;

    /// <summary>Bytes that may wait for a watching client.</summary>
    public int WatchQueueBytes { get; init; } = Limits.WatchStreamPendingBytesMax;

    /// <summary>Events that the member keeps in memory for watches.</summary>
    public int WatchRingEvents { get; init; } = Limits.WatchRingEvents;

    /// <summary>Responses of this size are split for watches that allow it.</summary>
    public int WatchFragmentBytes { get; init; } = Limits.RequestBytesMax;

    /// <summary>Each member's quota; zero for a large one.</summary>
    public long QuotaBytes { get; init; }

    /// <summary>
    /// The smallest heap; zero for no limits. Each machine draws its own, up to 32 times as large. They are as small beside this load as 128 MiB
    /// is beside a real one.
    /// </summary>
    public long HeapBytesMin { get; init; }

    /// <summary>Whether a member may run out of space for the store, on the disk or in memory.</summary>
    public bool LimitsSpace => QuotaBytes > 0 || HeapBytesMin > 0;

    /// <summary>How often an operator saves the state, or brings the running cluster back to a saved one.</summary>
    public double RestoreRate { get; init; }

    /// <summary>The probability, at each start, that a member lacks the failover extensions, like etcd.</summary>
    public double EtcdShare { get; init; }

    /// <summary>If no member has the extensions, nothing is drawn for them, so regression seeds keep their runs.</summary>
    public bool UsesExtensions => EtcdShare < 1;

    /// <summary>How many clients write through oncepb.KV.</summary>
    public int RetryingClients { get; init; }

    public int RememberedWrites { get; init; } = 4096;

    public int RememberWritesSeconds { get; init; } = 60;

    /// <summary>The share of commands that their client cancels if they take a while.</summary>
    public double CancelShare { get; init; }

    /// <summary>How many clients keep leases alive over a stream.</summary>
    public int LeaseHolders { get; init; }

    /// <summary>The fault under which liveness is checked once the random faults have ended; null for none.</summary>
    public LastingFault? Lasting { get; init; }

    /// <summary>The same options without the load and the faults that were added after the first regression seeds were found.</summary>
    public SwarmOptions WithFirstLoad => this with
    {
        WideShare = 0,
        RightsRate = 0,
        Watchers = 0,
        QuotaBytes = 0,
        HeapBytesMin = 0,
        DiskLossRate = 0,
        RestoreRate = 0,
        EtcdShare = 1,
        RetryingClients = 0,
        CancelShare = 0,
        LeaseHolders = 0,
    };

    public WatchHubOptions WatchHub => new()
    {
        StreamPendingBytesMax = WatchQueueBytes,
        CatchUpWindowBytes = WatchQueueBytes / 2,
        RingEventsMax = WatchRingEvents,
        CatchUpEventsMax = Math.Max(1, WatchRingEvents / 2),
        ResponseBytesSoftMax = WatchQueueBytes,
        FragmentBytesMax = WatchFragmentBytes,
        ProgressInterval = TimeSpan.FromSeconds(1),
    };

    public NetworkOptions Network => new()
    {
        DelayMin = Ticks(NetMsMin),
        DelayMax = Ticks(NetMsMax),
        Loss = Loss,
        Doubling = Doubling,
        Reordering = Reordering,
        QueueMax = LinkQueueMax,
        SnapshotBreaks = SnapshotBreaks,
    };

    /// <summary>Draws the options from a seed's generator.</summary>
    public static SwarmOptions Draw(SimRandom random)
    {
        double Sometimes(double share, double from, double to) =>
            random.Chance(share) ? from * Math.Pow(to / from, random.NextDouble()) : 0;

        int members = random.Next(10) switch { < 6 => 3, < 8 => 5, 8 => 7, _ => 1 };
        bool smallLog = random.Chance(0.6);
        SwarmOptions drawn = new()
        {
            Members = members,
            FaultSeconds = random.Next(8, 25),
            PreVote = !random.Chance(0.15),
            MessageBytesMax = random.Pick([1024 * 1024, 1024 * 1024, 4096, 256]),
            InflightMessagesMax = random.Pick([512, 512, 16, 2]),
            CatchUpEntries = smallLog ? random.Next(1, 60) : 5000,
            SegmentBytes = random.Pick([4 * 1024, 16 * 1024, 64 * 1024]),
            StepMsMax = random.Pick([0.02, 0.1, 1.0, 20.0]),
            SyncMsMin = 0.05,
            SyncMsMax = random.Pick([0.5, 5.0, 20.0, 100.0]),
            NetMsMin = 0.05,
            NetMsMax = random.Pick([1.0, 5.0, 20.0, 80.0]),
            Loss = Sometimes(0.5, 0.001, 0.15),
            Doubling = Sometimes(0.3, 0.01, 0.2),
            Reordering = Sometimes(0.3, 0.01, 0.3),
            LinkQueueMax = random.Chance(0.2) ? random.Next(4, 32) : 4096,
            SnapshotBreaks = Sometimes(0.3, 0.1, 0.6),
            CrashRate = Sometimes(0.7, 0.05, 1.5),
            PowerShare = random.NextDouble(),
            AtDiskShare = random.NextDouble(),
            AllCrashRate = Sometimes(0.2, 0.03, 0.3),
            DownMsMax = random.Pick([50.0, 500.0, 3000.0, 10_000.0]),
            PartitionRate = Sometimes(0.5, 0.05, 1.0),
            OneWayShare = random.Chance(0.5) ? random.NextDouble() : 0,
            PartitionMsMax = random.Pick([500.0, 3000.0, 10_000.0]),
            PauseRate = Sometimes(0.4, 0.05, 1.0),
            PauseMsMax = random.Pick([200.0, 2000.0, 6000.0]),
            DriftPpm = random.Chance(0.3) ? random.Next(1000, 300_000) : 0,
            ClockJumpRate = Sometimes(0.2, 0.05, 0.5),
            SlowDiskRate = Sometimes(0.4, 0.05, 1.0),
            SyncFailRate = Sometimes(0.15, 0.02, 0.2),
            NoSpaceRate = Sometimes(0.1, 0.02, 0.1),
            MembershipRate = members > 1 ? Sometimes(0.3, 0.1, 0.6) : 0,
            TransferRate = members > 1 ? Sometimes(0.3, 0.05, 0.6) : 0,
            Clients = random.Next(1, 6),
            ThinkMsMax = random.Pick([20.0, 100.0, 400.0]),
            Keys = random.Pick([1, 4, 16]),
            ValueBytesMax = random.Pick([16, 64, 600]),
            Compacts = random.Chance(0.3),
            Leases = random.Chance(0.3),
            MinorityStaysAway = members > 2 && random.Chance(0.3),
            BirthCrashes = Sometimes(0.15, 0.1, 1),
            CheckpointEntries = random.Pick([5, 25, 100, 10_000]),
            // Drawn last, so that older seeds keep the values of all other options.
            UnappliedBytesMax = random.Chance(0.25) ? random.LogUniform(1, 3000) : Limits.UnappliedBytesMax,
            UncommittedBytesMax = random.Chance(0.2) ? random.LogUniform(1, 3000) : 1L << 30,
            InflightBytesMax = random.Chance(0.2) ? random.LogUniform(1, 3000) : 0,
            LeaseCheckpointSeconds = random.Pick([1, 5, Limits.LeaseCheckpointSeconds]),
            WideShare = Sometimes(0.5, 0.1, 0.6),
            RightsRate = Sometimes(0.25, 0.2, 2),
            Watchers = random.Chance(0.5) ? random.Next(1, 6) : 0,
            WatchReadMsMax = random.Pick([1.0, 30.0, 1000.0]),
            WatchQueueBytes = random.Pick([Limits.WatchStreamPendingBytesMax, 4096, 512]),
            WatchRingEvents = random.Pick([Limits.WatchRingEvents, 64, 4]),
            WatchFragmentBytes = random.Pick([Limits.RequestBytesMax, 400]),
            QuotaBytes = random.Chance(0.15) ? random.LogUniform(30_000, 200_000) : 0,
            DamageRate = members > 2 ? Sometimes(0.25, 0.1, 2) : 0,
            DiskLossRate = members > 2 ? Sometimes(0.4, 0.1, 1) : 0,
            Rejoins = random.Chance(0.7),
            RestoreRate = Sometimes(0.35, 0.3, 3),
            CatchUpBytesMax = random.Chance(0.3) ? random.LogUniform(2000, 50_000) : Limits.CatchUpBytesMax,
            EtcdShare = Sometimes(0.35, 0.15, 0.8),
            RetryingClients = random.Chance(0.7) ? random.Next(1, 4) : 0,
            RememberedWrites = random.Pick([4096, 4096, 32, 4, 1]),
            RememberWritesSeconds = random.Pick([60, 60, 1]),
            CancelShare = Sometimes(0.4, 0.05, 0.5),
            HeapBytesMin = (long)Sometimes(0.5, 16_000, 500_000),
            LeaseHolders = random.Chance(0.4) ? random.Next(1, 4) : 0,
        };
        // A member can only mend its data while others have them.
        if (drawn.MembershipRate > 0)
            drawn = drawn with { DamageRate = 0 };

        // The others must have what a lost disk had.
        return drawn.DamageRate > 0 || drawn.MembershipRate > 0 ? drawn with { DiskLossRate = 0 } : drawn;
    }

    public static long Ticks(double milliseconds) => (long)(milliseconds * Scheduler.Millisecond);

    /// <summary>The options that differ from the defaults, on one line.</summary>
    public override string ToString()
    {
        var defaults = new SwarmOptions();
        var text = new StringBuilder();
        foreach (PropertyInfo property in typeof(SwarmOptions).GetProperties(BindingFlags.Public | BindingFlags.Instance | BindingFlags.DeclaredOnly))
        {
            if (property.Name is nameof(Network) || !property.CanWrite)
                continue;

            object? value = property.GetValue(this);
            if (!Equals(value, property.GetValue(defaults)))
                text.Append(text.Length == 0 ? "" : " ").Append(CultureInfo.InvariantCulture, $"{property.Name}={value:0.###}");
        }

        return text.ToString();
    }
}
