using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Alarms;
using Etcd.Server.Api.Maintenance;
using Etcd.Server.Api.Metrics;
using Etcd.Server.Commands;
using Etcd.Server.Node;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Tests.Api;
using Etcd.Server.Tests.Clusters;
using Google.Protobuf;
using Grpc.Core;

namespace Etcd.Server.Tests.Integrity;

/// <summary>
/// Goal: a bit that is flipped in a cold file of one member is found by its scrub, and the member gets its data back from the others
/// while clients go on; one that is alone says so and serves what it can. Method: whole members over loopback with files on the
/// real disk; what must come is waited for with a deadline.
/// </summary>
[Collection(nameof(ClusterTests))]
public sealed class StoreRepairClusterTests
{
    private const int Keys = 60;

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Cold_file_of_a_follower_is_repaired_while_clients_are_served()
    {
        await using InProcessCluster cluster = await StartAsync(3);
        RunningMember follower = await ColdAsync(cluster, await cluster.WaitForFollowerAsync());
        await FlippedBitIsMendedAsync(cluster, follower);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Cold_file_of_the_leader_is_repaired_after_a_leadership_transfer()
    {
        await using InProcessCluster cluster = await StartAsync(3);
        RunningMember next = await ColdAsync(cluster, await cluster.WaitForFollowerAsync());
        await UntilAsync(async () =>
        {
            RunningMember leader = await cluster.WaitForLeaderAsync();
            if (leader != next)
                await Record.ExceptionAsync(() => leader.Member.Api.Changes.MoveLeaderAsync(next.Member.MemberId, TimeSpan.FromSeconds(10), Cancel));

            return leader == next;
        }, "it to lead");
        await FlippedBitIsMendedAsync(cluster, next);
        Assert.NotEqual(next, await cluster.WaitForLeaderAsync());
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Corrupt_index_found_at_startup_is_repaired_before_serving()
    {
        await using InProcessCluster cluster = await StartAsync(3);
        RunningMember follower = await ColdAsync(cluster, await cluster.WaitForFollowerAsync());
        await cluster.KillAsync(follower.Name);
        string file = SegmentsOf(cluster, follower.Name)[0];
        using (FileStream index = Open(file))
            Flip(index, index.Length - 5);

        RunningMember back = await cluster.StartAsync(follower.Name);
        await back.Member.Serving.WaitAsync(Patience, Cancel);
        // It serves as soon as its data are there, which is before they are counted.
        await UntilAsync(() => back.Member.Api.Metrics.Integrity.RepairsFromMembers.Value == 1, "the repair to be counted");
        Assert.Equal("cold value 7", await back.GetAsync("cold7"));
        await EqualAsync(cluster);
        await UntilAsync(() => !File.Exists(file), "the damaged file to go");
        Assert.Empty(back.Member.Api.Alarms.Raised);
    }

    [Fact]
    public async Task Single_member_raises_its_own_alarm_and_serves_intact_data()
    {
        await using InProcessCluster cluster = await StartAsync(1);
        RunningMember alone = await ColdAsync(cluster, cluster["m1"]);
        Damage(cluster, alone);
        await UntilAsync(() => alone.Member.Api.Alarms.Raised.Contains(new RaisedAlarm(alone.Member.MemberId, AlarmKind.Corrupt)), "the alarm");
        Assert.True(alone.Member.Api.Metrics.Integrity.Corruptions.Value > 0);
        Assert.Equal(0, alone.Member.Api.Metrics.Integrity.RepairsFromMembers.Value);
        var maintenance = new MaintenanceService(alone.Member.Api);
        await RefusedAsync(EtcdErrors.Corrupt, () => alone.Member.Api.Proposals.ProposeAsync(RaftCommand.Create(
            RaftCommandKind.Put, new PutRequest { Key = ByteString.CopyFromUtf8("more") }.ToByteArray())));
        await RefusedAsync(EtcdErrors.Corrupt, () => maintenance.Defragment(new DefragmentRequest(), new TestCall(Cancel)));
        Assert.Equal("warm", await alone.GetAsync("warm"));
        Assert.Throws<StoreException>(() => alone.GetHere("cold7"));
        Assert.Contains("etcd_store_damages_total 1", new MetricsPage(alone.Member.Api).Write(), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", "CI")]
    public async Task Alarm_raised_by_peers_is_disarmed_after_the_repair(bool isCompacted)
    {
        await using InProcessCluster cluster = await StartAsync(3);
        RunningMember follower = await ColdAsync(cluster, await cluster.WaitForFollowerAsync());
        RunningMember other = cluster.Running.Values.First(m => m != follower);
        if (isCompacted)
        {
            // To the last revision: nothing is written behind it while the alarm is raised.
            await other.Member.Api.Proposals.ProposeAsync(RaftCommand.Create(
                RaftCommandKind.Compaction, new CompactionRequest { Revision = other.Member.Store.CurrentRevision }.ToByteArray()));
            await UntilAsync(() => cluster.Running.Values.All(m => m.Member.Store.CompactionHashes.Count > 0), "the compaction");
        }

        await RaiseAsync(other, follower);
        Damage(cluster, follower);
        await UntilAsync(() => follower.Member.Api.Metrics.Integrity.RepairsFromMembers.Value > 0, "the repair");
        await UntilAsync(() => cluster.Running.Values.All(m => m.Member.Api.Alarms.Raised.Count == 0), "the end of the alarm");
        await EqualAsync(cluster);
        await UntilAsync(() => !File.Exists(NoteOf(cluster, follower.Name)), "the note to go");
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Member_that_crashed_after_its_repair_disarms_the_alarm_on_restart()
    {
        await using InProcessCluster cluster = await StartAsync(3);
        RunningMember follower = await ColdAsync(cluster, await cluster.WaitForFollowerAsync());
        await RaiseAsync(cluster.Running.Values.First(m => m != follower), follower);
        await cluster.KillAsync(follower.Name);
        // Its file has gone with the damaged state.
        await File.WriteAllTextAsync(NoteOf(cluster, follower.Name), "00000000000000ff.seg 4711 checksum mismatch", Cancel);
        RunningMember back = await cluster.StartAsync(follower.Name);
        await back.StartedAsync();
        await UntilAsync(() => cluster.Running.Values.All(m => m.Member.Api.Alarms.Raised.Count == 0), "the end of the alarm");
        await UntilAsync(() => !File.Exists(NoteOf(cluster, follower.Name)), "the note to go");
        Assert.Equal(0, back.Member.Api.Metrics.Integrity.RepairsFromMembers.Value);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task An_alarm_about_a_member_that_was_not_repaired_stays()
    {
        await using InProcessCluster cluster = await StartAsync(3);
        RunningMember follower = await ColdAsync(cluster, await cluster.WaitForFollowerAsync());
        await RaiseAsync(cluster.Running.Values.First(m => m != follower), follower);
        await cluster.KillAsync(follower.Name);
        RunningMember back = await cluster.StartAsync(follower.Name);
        await back.StartedAsync();
        long scrubs = back.Member.Store.Scrubs;
        await UntilAsync(() => back.Member.Store.Scrubs > scrubs + 3, "scrubs");
        Assert.Single(back.Member.Api.Alarms.Raised);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task Corruption_found_before_a_restart_is_repaired_with_scrubbing_disabled()
    {
        await using InProcessCluster cluster = await StartAsync(3, scrubs: false);
        RunningMember follower = await ColdAsync(cluster, await cluster.WaitForFollowerAsync());
        await cluster.KillAsync(follower.Name);
        string file = Damage(cluster, follower)[0];
        await File.WriteAllTextAsync(NoteOf(cluster, follower.Name), $"{Path.GetFileName(file)} -1 checksum mismatch", Cancel);
        RunningMember back = await cluster.StartAsync(follower.Name);
        await UntilAsync(() => back.Member.Api.Metrics.Integrity.RepairsFromMembers.Value > 0, "the repair");
        Assert.Equal("cold value 7", await back.GetAsync("cold7"));
        await UntilAsync(() => !File.Exists(NoteOf(cluster, follower.Name)), "the note to go");
    }

    [Fact]
    public async Task Stale_corruption_record_is_removed()
    {
        await using InProcessCluster cluster = await StartAsync(1, scrubs: false);
        RunningMember alone = await ColdAsync(cluster, cluster["m1"]);
        await cluster.KillAsync(alone.Name);
        string file = SegmentsOf(cluster, alone.Name)[0];
        await File.WriteAllTextAsync(NoteOf(cluster, alone.Name), $"{Path.GetFileName(file)} 30 input/output error", Cancel);
        RunningMember back = await cluster.StartAsync(alone.Name);
        await back.StartedAsync();
        await UntilAsync(() => !File.Exists(NoteOf(cluster, alone.Name)), "the note to go");
        Assert.Equal((1, 0), (back.Member.Store.Scrubs, back.Member.Api.Metrics.Integrity.Corruptions.Value));
    }

    /// <summary>A client that saves a damaged member's state gets etcd's error, and nothing that was not written.</summary>
    [Fact]
    [Trait("Category", "CI")]
    public async Task Snapshot_of_a_corrupt_member_fails_with_data_loss_instead_of_wrong_bytes()
    {
        await using InProcessCluster cluster = await StartAsync(1, scrubs: false);
        RunningMember alone = await ColdAsync(cluster, cluster["m1"]);
        await cluster.KillAsync(alone.Name);
        Damage(cluster, alone);
        await using ApiHost host = await ApiHost.StartAsync(o => o with
        {
            Name = "m1",
            DataDir = cluster.DataDir("m1"),
            SnapshotCount = 20,
            ScrubInterval = TimeSpan.Zero,
        });
        var client = new Maintenance.MaintenanceClient(host.Channel);
        // The second time it is known.
        for (int i = 0; i < 2; i++)
        {
            using AsyncServerStreamingCall<SnapshotResponse> call = client.Snapshot(new SnapshotRequest(), cancellationToken: Cancel);
            var saved = new MemoryStream();
            RpcException refused = await Assert.ThrowsAsync<RpcException>(async () =>
            {
                while (await call.ResponseStream.MoveNext(Cancel))
                    saved.Write(call.ResponseStream.Current.Blob.Span);
            });
            Assert.Equal((StatusCode.DataLoss, "etcdserver: corrupt cluster"), (refused.StatusCode, refused.Status.Detail));
            Assert.Equal(-1, saved.ToArray().AsSpan().IndexOf("cole value 7"u8));
        }

        Assert.True(host.Member.Store.IsCorrupt);
    }

    private static Task<InProcessCluster> StartAsync(int members, bool scrubs = true) => InProcessCluster.StartAsync(members, o => o with
    {
        SnapshotCount = 20,
        ScrubInterval = scrubs ? TimeSpan.FromMilliseconds(100) : TimeSpan.Zero,
    });

    private static async Task RaiseAsync(RunningMember by, RunningMember about)
    {
        var alarm = new RaisedAlarm(about.Member.MemberId, AlarmKind.Corrupt);
        await by.Member.Api.Proposals.ProposeAsync(RaftCommand.Create(RaftCommandKind.Alarm, AlarmCommands.Raise(alarm)));
        await UntilAsync(() => about.Member.Api.Alarms.Raised.Contains(alarm), "the alarm");
    }

    private static string NoteOf(InProcessCluster cluster, string name) => Path.Combine(cluster.DataDir(name), "member", "store", "DAMAGE");

    /// <summary>Gives the cluster records, and restarts a member, so that it has those in its files only.</summary>
    private static async Task<RunningMember> ColdAsync(InProcessCluster cluster, RunningMember member)
    {
        for (int i = 0; i < Keys; i++)
            await member.PutAsync($"cold{i}", $"cold value {i}");

        // Those that are in no checkpoint come back from the log, and memory has them: a defragmentation ends with one.
        await new MaintenanceService(member.Member.Api).Defragment(new DefragmentRequest(), new TestCall(Cancel));
        await member.PutAsync("warm", "warm");
        await cluster.KillAsync(member.Name);
        RunningMember back = await cluster.StartAsync(member.Name);
        await back.StartedAsync();
        await back.Member.Serving.WaitAsync(Patience, Cancel);
        return back;
    }

    private static async Task FlippedBitIsMendedAsync(InProcessCluster cluster, RunningMember damaged)
    {
        using var stop = new CancellationTokenSource();
        Task<int> writing = WriteAsync(cluster.Running.Values.First(m => m != damaged), stop.Token);
        string[] files = Damage(cluster, damaged);
        IntegrityMetrics metrics = damaged.Member.Api.Metrics.Integrity;
        await UntilAsync(() => metrics.Corruptions.Value > 0, "the damage to be found");
        await UntilAsync(() => metrics.RepairsFromMembers.Value > 0, "the repair");
        await stop.CancelAsync();
        Assert.True(await writing > 0);
        await damaged.PutAsync("after", "repair");
        Assert.Equal("cold value 7", await damaged.GetAsync("cold7"));
        await EqualAsync(cluster);
        await UntilAsync(() => !files.Any(File.Exists), "the damaged files to go");
        Assert.False(damaged.Member.Store.IsCorrupt);
        Assert.Empty(damaged.Member.Api.Alarms.Raised);
        long scrubs = damaged.Member.Store.Scrubs;
        await UntilAsync(() => damaged.Member.Store.Scrubs > scrubs + 1, "another scrub");
        Assert.Equal(1, metrics.RepairsFromMembers.Value);
        string page = new MetricsPage(damaged.Member.Api).Write();
        Assert.Contains("etcd_store_repairs_total{source=\"member\"} 1", page, StringComparison.Ordinal);
        Assert.DoesNotContain("etcd_store_damages_total 0", page, StringComparison.Ordinal);
        Assert.DoesNotContain("etcd_store_scrubbed_bytes_total 0", page, StringComparison.Ordinal);
    }

    private static async Task<int> WriteAsync(RunningMember member, CancellationToken stop)
    {
        int written = 0;
        for (; !stop.IsCancellationRequested; written++)
            await member.PutAsync("meanwhile", $"{written}");

        return written;
    }

    private static async Task EqualAsync(InProcessCluster cluster)
    {
        var hashes = new HashSet<HistoryHash>();
        await UntilAsync(() =>
        {
            hashes.Clear();
            foreach (RunningMember member in cluster.Running.Values)
            {
                member.Member.Store.HashKv(0, out HistoryHash hash, out _);
                hashes.Add(hash);
            }

            return hashes.Count == 1;
        }, "equal data");
    }

    private static string[] SegmentsOf(InProcessCluster cluster, string name) =>
        [.. Directory.GetFiles(Path.Combine(cluster.DataDir(name), "member", "store"), "*.seg").Order(StringComparer.Ordinal)];

    /// <summary>Flips a bit of a record wherever it stands; returns the files.</summary>
    private static string[] Damage(InProcessCluster cluster, RunningMember member)
    {
        // All are open before anything is damaged: a member that runs may have mended the first place, and deleted the files, before the last.
        FileStream[] files = [.. SegmentsOf(cluster, member.Name).Select(Open)];
        var places = new List<(FileStream File, long At)>();
        foreach (FileStream file in files)
        {
            byte[] bytes = new byte[file.Length];
            file.ReadExactly(bytes);
            // Runs that were written again are still there, and count no more.
            for (int at = bytes.AsSpan().IndexOf("cold value 7"u8); at >= 0;)
            {
                places.Add((file, at + 3));
                int next = bytes.AsSpan(at + 1).IndexOf("cold value 7"u8);
                at = next < 0 ? -1 : at + 1 + next;
            }
        }

        places.ForEach(place => Flip(place.File, place.At));
        Array.ForEach(files, file => file.Dispose());
        Assert.NotEmpty(places);
        return [.. places.Select(place => place.File.Name).Distinct()];
    }

    private static FileStream Open(string file) => new(file, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);

    private static void Flip(FileStream stream, long at)
    {
        stream.Position = at;
        int value = stream.ReadByte();
        stream.Position = at;
        stream.WriteByte((byte)(value ^ 1));
    }

    private static async Task RefusedAsync(EtcdError error, Func<Task> call) =>
        Assert.Equal(error, (await Assert.ThrowsAsync<EtcdErrorException>(call)).Error);
}
