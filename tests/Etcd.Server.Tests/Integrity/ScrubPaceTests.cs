using Etcd.Server.Integrity;
using Etcd.Server.Tests.Storage;
using Etcd.Server.Tests.Storage.Disk;
using Etcd.TestKit.Disk;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Server.Tests.Integrity;

/// <summary>
/// Goal: damage that an earlier life of the member has noted is looked for at the next start, where it was and before anything else, even if
/// nothing is scrubbed by itself. Method: a store on a simulated disk, and a clock that goes on by what the pace asks for.
/// </summary>
public sealed class ScrubPaceTests
{
    private static readonly string File = Path.Combine(DiskRig.Folder, "0000000000000001.seg");

    private readonly SimDisk _disk = new();

    public ScrubPaceTests()
    {
        using var rig = new DiskRig(_disk) { Applied = 1 };
        for (int i = 0; i < 60; i++)
            rig.Store.Put($"key{i:d2}", new string('v', 500));

        rig.Checkpoint();
    }

    [Fact]
    public void What_is_known_is_looked_for_at_once_although_nothing_is_scrubbed()
    {
        Note();
        using var rig = new DiskRig(_disk);
        var clock = new FakeTimeProvider();
        int ended = 0;
        ScrubPace pace = Pace(rig, clock, () => ended++);
        TimeSpan next = pace.RunOnce();
        Assert.Equal(rig.Taken.KnownDamage!.Offset, Assert.Single(rig.Damages).Offset);
        Assert.True(rig.Store.IsDamaged);
        for (; next != Timeout.InfiniteTimeSpan; next = pace.RunOnce())
            clock.Advance(next);

        Assert.Equal((1, 1), (ended, rig.Store.Scrubs));
    }

    [Fact]
    public void Without_anything_known_nothing_is_scrubbed()
    {
        using var rig = new DiskRig(_disk);
        Assert.Equal(Timeout.InfiniteTimeSpan, Pace(rig, new FakeTimeProvider(), static () => { }).RunOnce());
        Assert.Equal(0, rig.Store.ScrubbedBytes);
    }

    private static ScrubPace Pace(DiskRig rig, FakeTimeProvider clock, Action ended) =>
        new(rig.Store, DiskRig.Member, TimeSpan.Zero, 1 << 20, rig.Taken.KnownDamage, clock, NullLogger.Instance) { PassEnded = ended };

    private void Note()
    {
        using var rig = new DiskRig(_disk);
        _disk.FlipBits(File, 20_000, 4);
        rig.Scrub();
        rig.Taken.NoteDamage(Assert.Single(rig.Damages));
    }
}
