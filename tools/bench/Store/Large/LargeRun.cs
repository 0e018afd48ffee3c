using Etcd.Bench.Compare;
using Etcd.Bench.Faults;
using Etcd.Bench.Faults.Clients;
using Etcd.Bench.Limits;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Storage.Disk;

namespace Etcd.Bench.Store.Large;

/// <summary>Fills one side's cluster with gigabytes of pods, and measures each operation whose cost grows with the store.</summary>
internal sealed class LargeRun
{
    public const string Quota = "--quota-backend-bytes=137438953472";

    /// <summary>In the order in which they run: those that shrink the store come last.</summary>
    public static readonly string[] StepNames = ["idle", "restart", "list", "hash", "snapshot", "archive", "replace", "compact", "defragment"];

    private readonly RunningServer _server;
    private readonly LargeOptions _options;
    private readonly TimeSpan _idle;
    private readonly CancellationToken _stop;
    private readonly int _pods;
    private readonly StepMeter _meter;

    public LargeRun(RunningServer server, LargeOptions options, TimeSpan idle, CancellationToken stop)
    {
        _server = server;
        _options = options;
        _idle = idle;
        _stop = stop;
        _pods = (int)(options.Gigabytes * 1e9 / 2 / Pods.MeanValueBytes);
        _meter = new StepMeter(server, _pods, stop);
    }

    public async Task<List<StepFigures>> RunAsync()
    {
        using (var client = new StoreClient(_server.WaitForLeader(_stop)))
            await _meter.MeasureAsync("fill", null, token => client.FillAsync(_pods, token));

        if (_meter.Figures[0].Failure is null)
        {
            foreach (string step in StepNames.Intersect(_options.Steps))
                await RunAsync(step);
        }

        return _meter.Figures;
    }

    private async Task RunAsync(string step)
    {
        BenchMember leader = _server.WaitForLeader(_stop);
        BenchMember? follower = _server.Members.FirstOrDefault(member => member != leader);
        using var client = new StoreClient(leader);
        await (step switch
        {
            "idle" => UnderLoad(token => Task.Delay(_idle, token)),
            "restart" => RestartAsync(follower ?? leader, follower is null ? null : leader),
            "list" => UnderLoad(token => client.ListAsync(_pods, token)),
            "hash" => UnderLoad(token => client.Maintenance.HashKVAsync(new(), cancellationToken: token).ResponseAsync),
            "snapshot" => UnderLoad(client.SnapshotAsync),
            "archive" when follower is null && _server.Side.Name == Side.Ours => ArchiveAsync(leader),
            "replace" when follower is not null => ReplaceAsync(client, leader, follower),
            "compact" => UnderLoad(token => CompactAsync(client, token)),
            "defragment" => UnderLoad(token => client.Maintenance.DefragmentAsync(new(), cancellationToken: token).ResponseAsync),
            _ => Task.CompletedTask,
        });

        Task UnderLoad(Func<CancellationToken, Task> work) => _meter.MeasureAsync(step, leader, work);
    }

    private async Task RestartAsync(BenchMember member, BenchMember? putTarget)
    {
        member.KillAndWait();
        SystemCache.Drop(member);
        await _meter.MeasureAsync("restart, cold cache", putTarget, token => StartAsync(member, [], token));
        member.KillAndWait();
        await _meter.MeasureAsync("restart again", putTarget, token => StartAsync(member, [], token));
    }

    private async Task ArchiveAsync(BenchMember member)
    {
        string archive = Directory.CreateDirectory(member.Folder + "-archive").FullName;
        try
        {
            member.KillAndWait();
            await StartAsync(member, ["--archive", archive], _stop);
            using var http = new HttpClient();
            await _meter.MeasureAsync("archive", member, async token =>
            {
                while (!IsRestorable(await http.GetStringAsync(new Uri($"http://127.0.0.1:{member.Port}/metrics"), token)))
                    await Task.Delay(Polling.Interval, token);
            });
        }
        finally
        {
            member.KillAndWait();
            Directory.Delete(archive, recursive: true);
        }

        await StartAsync(member, [], _stop);

        static bool IsRestorable(string metrics) =>
            metrics.Split('\n').Any(line => line.Split(' ') is ["etcd_server_archive_restorable_age_seconds", not ("0" or "+Inf")]);
    }

    private async Task ReplaceAsync(StoreClient client, BenchMember leader, BenchMember follower)
    {
        Member old = (await client.Cluster.MemberListAsync(new(), cancellationToken: _stop)).Members.Single(m => m.Name == follower.Name);
        follower.KillAndWait();
        Directory.Delete(follower.Folder, recursive: true);
        await ReconfigureAsync(() => client.Cluster.MemberRemoveAsync(new() { ID = old.ID }, cancellationToken: _stop).ResponseAsync);
        await ReconfigureAsync(() => client.Cluster.MemberAddAsync(new() { PeerURLs = { old.PeerURLs } }, cancellationToken: _stop).ResponseAsync);
        await _meter.MeasureAsync("replace", leader, token => StartAsync(follower, ["--initial-cluster-state=existing"], token));
    }

    // A change is refused until the members have been connected for five seconds.
    private async Task ReconfigureAsync(Func<Task> change)
    {
        if (!await Polling.UntilAsync(() => MemberClient.SucceedsAsync(change()), _stop))
            throw _server.Explain("the membership change was refused");
    }

    private async Task CompactAsync(StoreClient client, CancellationToken token)
    {
        long revision = (await client.StatusAsync(token)).Header.Revision;
        await client.Kv.CompactAsync(new CompactionRequest { Revision = revision, Physical = true }, cancellationToken: token);

        // This server then rewrites files until at most a fifth of each is dead. etcd frees space only when it defragments.
        while (_server.Side.Name == Side.Ours && await client.StatusAsync(token) is var status
            && status.DbSize > (status.DbSizeInUse * 1.3) + StoreFormat.FileBytes)
        {
            await Task.Delay(Polling.Interval, token);
        }
    }

    /// <summary>Starts a stopped member and waits for a linearizable read, which proves that it has caught up.</summary>
    private async Task StartAsync(BenchMember member, string[] flags, CancellationToken token)
    {
        member.Restart(flags);
        while (!member.IsListening() || await GrpcCall.SendAsync(member.Port, "KV/Range", Protobuf.Bytes(1, "probe"u8), token) is null)
        {
            if (member.HasExited)
                throw _server.Explain("a member did not start");

            await Task.Delay(TimeSpan.FromMilliseconds(20), token);
        }
    }
}
