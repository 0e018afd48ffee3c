using Etcd.Simulation.Faults;
using Etcd.Simulation.Runs;
using Etcd.TestKit;

namespace Etcd.Simulation.Tests;

/// <summary>Goal: what seldom comes up in a run that is drawn is tested, too. Method: runs that have much of it.</summary>
[Trait("Category", "CI")]
public sealed class RareScenarioTests
{
    /// <summary>
    /// The next disk is lost as soon as the member before is replaced, which is when all members know that the new one votes. If only the leader knew it,
    /// and lost its disk, two of three could not elect another.
    /// </summary>
    [Fact]
    public void One_disk_after_the_other_may_be_lost() => Assert.InRange(LoseDisks(1) + LoseDisks(2), 5, int.MaxValue);

    [Fact]
    [Trait("Category", "Random")]
    public void Disks_may_be_lost_in_many_runs()
    {
        int lost = 0;
        Seeded.Each(20, seed => lost += LoseDisks(seed));
        Assert.True(Seeded.IsReplay || lost > 40, $"only {lost} disks");
    }

    /// <summary>The running cluster goes back to saved states again and again, while members are killed in the middle of their disk operations.</summary>
    [Fact]
    public void A_restore_takes_place_on_all_members_or_on_none() => Assert.InRange(Enumerable.Range(1, 4).Sum(Restore), 5, int.MaxValue);

    [Fact]
    [Trait("Category", "Random")]
    public void Restores_are_atomic_in_many_runs()
    {
        int restores = 0;
        Seeded.Each(20, seed => restores += Restore(seed));
        Assert.True(Seeded.First != 1 || Seeded.IsReplay || restores > 30, $"only {restores} restores");
    }

    /// <summary>Without this, a rate could be drawn and have no effect.</summary>
    [Fact]
    public void Every_kind_of_load_and_replacements_come_up()
    {
        RunCounts sum = default;
        for (ulong seed = 1; seed <= 100 && (sum.WatchEvents == 0 || sum.WatchCompactions == 0 || sum.Denials == 0 || sum.NoSpace == 0 || sum.MemoryStops == 0 || sum.Replacements == 0 || sum.Restores < 10); seed++)
            sum += new Simulator(seed).Run().Counts;

        Assert.True(sum is { WatchEvents: > 0, WatchCompactions: > 0, Denials: > 0, NoSpace: > 0, MemoryStops: > 0, Replacements: > 0, Restores: >= 10 }, sum.ToString());
    }

    private static int LoseDisks(int seed) =>
        new Simulator((ulong)seed, change: static _ => new SwarmOptions { DiskLossRate = 100, Rejoins = true }).Run().Counts.LostDisks;

    private static int Restore(int seed) => new Simulator((ulong)seed, change: static drawn => drawn with
    {
        RestoreRate = 5,
        CrashRate = 1.5,
        AtDiskShare = 0.7,
        QuotaBytes = 0,
        HeapBytesMin = 0,
        DamageRate = 0,
        Watchers = 2,
        FaultSeconds = 20,
    }).Run().Counts.Restores;
}
