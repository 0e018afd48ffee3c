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
public sealed class ScrubSchedulerTests
{
    private static readonly string File = Path.Combine(DiskRig.Folder, "0000000000000001.seg");

    private readonly SimDisk _disk = new();

    public ScrubSchedulerTests()
    {
        using var rig = new DiskRig(_disk) { Applied = 1 };
        for (int i = 0; i < 60; i++)
            rig.Store.Put($"key{i:d2}", new string('v', 500));

        rig.Checkpoint();
    }

    [Fact]
    public void Known_corruption_is_checked_immediately_even_with_scrubbing_disabled()
    {
        Note();
        using var rig = new DiskRig(_disk);
        var clock = new FakeTimeProvider();
        int ended = 0;
        ScrubScheduler pace = Pace(rig, clock, () => ended++);
        TimeSpan next = pace.RunOnce();
        Assert.Equal(rig.Taken.KnownCorruption!.Offset, Assert.Single(rig.Damages).Offset);
        Assert.True(rig.Store.IsCorrupt);
        for (; next != Timeout.InfiniteTimeSpan; next = pace.RunOnce())
            clock.Advance(next);

        Assert.Equal((1, 1), (ended, rig.Store.Scrubs));
    }

    [Fact]
    public void Nothing_is_scrubbed_without_known_corruption()
    {
        using var rig = new DiskRig(_disk);
        Assert.Equal(Timeout.InfiniteTimeSpan, Pace(rig, new FakeTimeProvider(), static () => { }).RunOnce());
        Assert.Equal(0, rig.Store.ScrubbedBytes);
    }

    private static ScrubScheduler Pace(DiskRig rig, FakeTimeProvider clock, Action ended) =>
        new(rig.Store, DiskRig.Member, TimeSpan.Zero, 1 << 20, rig.Taken.KnownCorruption, clock, NullLogger.Instance) { PassEnded = ended };

    private void Note()
    {
        using var rig = new DiskRig(_disk);
        _disk.FlipBits(File, 20_000, 4);
        rig.Scrub();
        rig.Taken.NoteCorruption(Assert.Single(rig.Damages));
    }
}
