using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.Stress.Tests.PowerLoss;

/// <summary>
/// Goal: a power cut at any moment loses no acknowledged write, and needs no operator. Method: three processes and their archive on real file
/// systems, which are shut down without a flush at a random file event. A control without fsync shows that such a cut does lose data.
/// </summary>
[Collection(SerialCollection.Name)]
[Trait("Category", "Slow")]
[Trait("Category", "Random")]
[Needs("sh", "unshare", "nsenter", "mount", "umount", "mkfs.ext4", "mkfs.xfs")]
public sealed class PowerLossTests(ITestOutputHelper output)
{
    private const int HitsInTotal = 150;

    // A busy machine delays a cut, which may then fall after its phase. Such a cut is checked like any other, but does not count.
    private const int CutsPerHitMax = 10;

    // An archive would have the lost writes, and so keep the members from serving.
    private static readonly string[] ControlFlags = ["--unsafe-no-fsync", "--archive="];

    private static readonly FileSystemKind[] Kinds = Enum.GetValues<FileSystemKind>();
    private static readonly Phase[] Phases = Enum.GetValues<Phase>();
    private static readonly int HitsPerCase = (int)Math.Ceiling((double)HitsInTotal / (Kinds.Length * Phases.Length));

    public static MatrixTheoryData<Phase, FileSystemKind> Cases => new(Phases, Kinds);

    public static TheoryData<FileSystemKind> FileSystems => [.. Kinds];

    [Theory]
    [MemberData(nameof(Cases))]
    public Task Members_return_with_every_acknowledged_write(Phase phase, FileSystemKind kind) => RunAsync(kind, [], async (cluster, seed) =>
    {
        var phases = new PhaseCuts(cluster, RandomOf(seed, phase, kind));
        int cuts = 0;
        int hits = 0;
        while (hits < HitsPerCase && cuts < HitsPerCase * CutsPerHitMax)
        {
            PowerCut cut = await phases.CutAsync(phase);
            cuts++;
            hits += cut.HitPhase ? 1 : 0;
            output.WriteLine($"Cut {cuts}, {(cut.HitPhase ? "in" : "after")} the phase: {cut.Description}");
            await RequireSoundAsync(cluster);
            if (phase == Phase.Archive || hits == HitsPerCase)
                await cluster.RequireIntactArchiveAsync();
        }

        Report($"{phase} on {kind}: {cuts} cuts, {hits} in the phase, {cluster.Writers.Acknowledged.Count} acknowledged writes");
        Assert.True(hits == HitsPerCase, $"Only {hits} of {cuts} cuts hit the phase.");
    });

    [Theory]
    [MemberData(nameof(FileSystems))]
    public Task Without_fsync_the_same_check_fails(FileSystemKind kind) => RunAsync(kind, ControlFlags, async (cluster, _) =>
    {
        // A kill alone loses nothing, so any loss below is due to the cut. Mounting again makes the cluster itself durable.
        cluster.Writers.Start();
        await cluster.Writers.WaitForAsync(10);
        await cluster.KillAsync(Deployment.All);
        await cluster.Writers.StopAsync();
        foreach (LoopDisk disk in cluster.Disks)
        {
            await disk.UnmountAsync();
            await disk.MountAsync();
        }

        await RequireSoundAsync(cluster);

        await cluster.CutAsync(new CutPlan(0, PhaseCuts.WalWrite, 40, LoopCluster.Everything), cluster.Writers.Start, static () => true);
        IReadOnlyList<string> violations = await cluster.RestartAndCheckAsync();

        Assert.NotEmpty(violations);
        Report($"Control on {kind}: {string.Join("; ", violations)}");
    });

    [Fact]
    public async Task Only_a_disks_own_mount_is_shut_down()
    {
        using var folder = new TempFolder();
        await using MountNamespace mounts = await MountNamespace.CreateAsync(folder.Path);
        var disk = new LoopDisk(mounts, folder.File("disk"), FileSystemKind.Ext4Ordered);
        var inside = new LoopDisk(mounts, folder.File("disk/inside"), FileSystemKind.Ext4Ordered);
        await disk.FormatAsync();
        Directory.CreateDirectory(inside.Root);

        Assert.Throws<InvalidOperationException>(inside.ShutDown);
        Directory.Delete(inside.Root);
        await disk.UnmountAsync();
        Assert.Throws<InvalidOperationException>(disk.ShutDown);
    }

    /// <summary>Gives every case its own choices.</summary>
    private static Random RandomOf(int seed, Phase phase, FileSystemKind kind) =>
        new(unchecked((((seed * Phases.Length) + (int)phase) * Kinds.Length) + (int)kind));

    private static async Task RequireSoundAsync(LoopCluster cluster)
    {
        IReadOnlyList<string> violations = await cluster.RestartAndCheckAsync();
        Assert.True(violations.Count == 0, string.Join('\n', violations));
    }

    private Task RunAsync(FileSystemKind kind, string[] flags, Func<LoopCluster, int, Task> test) => Seeded.EachAsync(1, async seed =>
    {
        await using var cluster = new LoopCluster();
        try
        {
            await cluster.StartAsync(kind, flags);
            await RequireSoundAsync(cluster);
            await test(cluster, seed);
        }
        catch
        {
            output.WriteLine(cluster.Logs());
            throw;
        }
    });

    private void Report(string line)
    {
        output.WriteLine(line);
        TestContext.Current.SendDiagnosticMessage(line);
    }
}
