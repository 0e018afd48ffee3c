using System.CommandLine;
using Etcd.Bench.Compare;
using Etcd.Bench.Faults.Injection;
using Etcd.Bench.Options;
using Etcd.Bench.Shares;

namespace Etcd.Bench;

/// <summary>The command <c>shares</c>: what fair shares cost heavy writers and gain a light caller, by sync time, value size and writers.</summary>
internal static class SharesCommand
{
    private const int Members = 3;

    private static readonly Option<int[]> Syncs = Values.Counts("--sync-ms", "delays that are added to each sync", 1, 10, 30, 100);
    private static readonly Option<int[]> Sizes = Values.Counts("--value-bytes", "sizes of the writers' values", 256, 10_000);
    private static readonly Option<int[]> Writers = Values.Counts("--writers", "numbers of concurrent writers", 200, 1000);
    private static readonly Option<int> Seconds = Values.Whole("--seconds", "how long each point is measured with fair shares", 20);
    private static readonly Option<bool> Follower = new("--follower") { Description = "call a follower instead of the leader" };

    public static Command Create()
    {
        var command = new Command("shares", "Measures heavy writers and a light caller with and without fair shares, on slow disks. Needs root.")
        {
            Syncs, Sizes, Writers, Seconds, Follower,
        };
        command.AddServer();
        command.SetAction(RunAsync);
        return command;
    }

    private static async Task<int> RunAsync(ParseResult typed, CancellationToken stop)
    {
        if (!Environment.IsPrivilegedProcess || !Seccomp.IsSupported)
            throw new SetupException("`shares` must run as root, on an x64 or Arm64 processor: it delays syncs with seccomp.");

        Side side = Side.Choose(etcd: false, ours: true, typed.GetValue(ServerOptions.Server)?.FullName, stop).Single();
        string folder = WorkFolder.Create(ServerOptions.WorkFolderOf(typed));
        Console.WriteLine($"Cells with two figures show them without / with fair shares.\n\n{SharesFigures.Header}");
        IEnumerable<SharesPoint> points =
            from sync in typed.GetValue(Syncs)!
            from size in typed.GetValue(Sizes)!
            from writers in typed.GetValue(Writers)!
            select new SharesPoint(sync, size, writers);
        foreach (SharesPoint point in points)
            Console.WriteLine((await MeasureAsync(side, point, folder, typed, stop)).Row);

        Directory.Delete(folder, recursive: true);
        return 0;
    }

    // A fresh cluster for each point, because a member remembers whether holding back has helped.
    private static async Task<SharesFigures> MeasureAsync(Side side, SharesPoint point, string folder, ParseResult typed, CancellationToken stop)
    {
        List<SlowDisk> disks = [];
        try
        {
            using var server = RunningServer.StartHealthy(side, Members, folder, "shares", stop, flags: [RunningServer.LargeQuota], hostOf: HostOf);
            int port = server.Ports(LoadTarget.All)[typed.GetValue(Follower) ? 1 : 0];
            disks.ForEach(disk => disk.Delay = TimeSpan.FromMilliseconds(point.SyncMilliseconds));
            SharesFigures figures = await new SharesRun(point, port, stop).RunAsync(TimeSpan.FromSeconds(typed.GetValue(Seconds)));
            disks.ForEach(disk => disk.Delay = TimeSpan.Zero);
            return figures;
        }
        finally
        {
            disks.ForEach(disk => disk.Dispose());
        }

        IMemberHost HostOf(string dataDirectory)
        {
            disks.Add(new SlowDisk(DiskCalls.Sync, dataDirectory));
            return new SlowDiskHost(disks[^1]);
        }
    }
}
