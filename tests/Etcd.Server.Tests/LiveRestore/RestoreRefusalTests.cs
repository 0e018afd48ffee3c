using System.Text;
using Etcd.Protocol.Membershippb;
using Etcd.Server.Bolt;
using Etcd.Server.Commands;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Tests.Archive;
using Etcd.Server.Tests.Clusters;
using Etcd.Server.Tests.Node;
using Google.Protobuf;

namespace Etcd.Server.Tests.LiveRestore;

/// <summary>Goal: a restore that cannot work is refused with its cause before anything has changed, and leaves no files.</summary>
[Collection(nameof(Clusters.ClusterTests))]
public sealed class RestoreRefusalTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Corrupt_or_invalid_snapshot_is_refused()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(1);
        RunningMember member = await cluster.WaitForLeaderAsync();
        for (int i = 0; i < 50; i++)
            await member.PutAsync("k" + i, new string('v', 500));

        byte[] whole = await SavedSnapshot.OfAsync(member.Member);
        byte[] database = whole[..^32];
        byte[] changed = [.. whole];
        changed[whole.Length / 2] ^= 1;
        byte[] torn = [.. database];
        Array.Clear(torn, torn.Length / 3, torn.Length / 3);
        (byte[] Snapshot, string Cause)[] wrong =
        [
            ([], "the snapshot of 0 bytes does not end with its SHA-256"),
            (whole[..20], "the snapshot of 20 bytes does not end with its SHA-256"),
            (whole[..^1], "does not end with its SHA-256: it is corrupt or incomplete"),
            (whole[..(whole.Length / 2)], "does not end with its SHA-256: it is corrupt or incomplete"),
            (database, "does not end with its SHA-256: it is corrupt or incomplete"),
            (changed, "does not end with its SHA-256: it is corrupt or incomplete"),
            // The hash is right, and the content is not.
            (SavedSnapshot.WithHash([]), ""),
            (SavedSnapshot.WithHash("not a database, but long enough to have a beginning"u8.ToArray()), ""),
            (SavedSnapshot.WithHash(torn), ""),
        ];
        foreach ((byte[] snapshot, string cause) in wrong)
        {
            RestoreException refused = await RefusedAsync(member, snapshot);
            Assert.Equal(RestoreRefusal.Damaged, refused.Why);
            Assert.Contains(cause, refused.Message, StringComparison.Ordinal);
        }

        await RequireNothingAsync(cluster);
        Assert.Equal(new string('v', 500), await member.GetAsync("k7"));
        PreparedSnapshot prepared = await member.Member.Api.LiveRestores.PrepareAsync(SavedSnapshot.Pieces(whole), whole.Length, Cancel);
        Assert.Equal(50, prepared.Keys);
    }

    /// <summary>The members would all end at the switch, again and again.</summary>
    [Theory]
    [InlineData(long.MaxValue, 0)]
    [InlineData(long.MaxValue - 1, 0)]
    [InlineData(5, long.MaxValue - 1)]
    public async Task A_snapshot_whose_revisions_leave_no_room_for_later_ones_is_refused(long last, long compacted)
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(1);
        RunningMember member = await cluster.WaitForLeaderAsync();
        byte[] revision = new byte[StateBuckets.RevisionBytes];
        StateBuckets.WriteRevision(revision, new Revision(last, 0), isTombstone: false);
        var database = new MemoryStream();
        new BoltWriter(
        [
            BoltBucket.Of(StateBuckets.Key, [new(revision, [])]),
            BoltBucket.Of(StateBuckets.Meta, [new(Encoding.ASCII.GetBytes(StateBuckets.ScheduledCompact), StateBuckets.RevisionMark(compacted))]),
        ]).WriteTo(database);
        RestoreException refused = await RefusedAsync(member, SavedSnapshot.WithHash(database.ToArray()));
        Assert.Equal(RestoreRefusal.Damaged, refused.Why);
        Assert.Contains($"revision {Math.Max(last, compacted)}", refused.Message, StringComparison.Ordinal);
        await RequireNothingAsync(cluster);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_snapshot_that_does_not_fit_into_a_members_quota_is_refused()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(3, static options => options with
        {
            QuotaBackendBytes = options.Name == "m2" ? 100_000 : 0,
        });
        RunningMember leader = await cluster.WaitForLeaderAsync();
        byte[] small = await SavedSnapshot.OfAsync(leader.Member);
        byte[] large = await LargeAsync();

        foreach (string asked in (string[])["m1", "m2"])
        {
            RestoreException refused = await RefusedAsync(cluster[asked], large);
            Assert.Equal(RestoreRefusal.NoSpace, refused.Why);
            Assert.Contains("the quota is 100000 (--quota-backend-bytes)", refused.Message, StringComparison.Ordinal);
            Assert.Equal(asked == "m1", refused.Message.StartsWith("member m2: ", StringComparison.Ordinal));
        }

        await RequireNothingAsync(cluster);
        await leader.Member.Api.LiveRestores.PrepareAsync(SavedSnapshot.Pieces(small), 0, Cancel);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_member_that_is_down_is_named()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(3);
        RunningMember leader = await cluster.WaitForLeaderAsync();
        byte[] snapshot = await SavedSnapshot.OfAsync(leader.Member);
        string away = cluster.Running.Keys.First(name => name != leader.Name);
        await cluster.KillAsync(away);
        await cluster.WaitForLeaderAsync();
        await UntilAsync(async () =>
        {
            // The others notice the loss of the connection a moment later.
            RestoreException refused = await RefusedAsync(leader, snapshot);
            Assert.Equal(RestoreRefusal.NotNow, refused.Why);
            Assert.Contains($"member {away}", refused.Message, StringComparison.Ordinal);
            return refused.Message == $"member {away} cannot be reached, and all members must have the snapshot";
        }, "the refusal");
        await RequireNothingAsync(cluster);
    }

    [Fact]
    [Trait("Category", "CI")]
    public async Task A_member_that_runs_etcd_is_named_and_ends_what_was_prepared()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(3);
        RunningMember leader = await cluster.WaitForLeaderAsync();
        byte[] snapshot = await SavedSnapshot.OfAsync(leader.Member);
        PreparedSnapshot prepared = await leader.Member.Api.LiveRestores.PrepareAsync(SavedSnapshot.Pieces(snapshot), 0, Cancel);

        RunningMember other = cluster.Running.Values.First(m => m != leader);
        await AnnounceAsync(leader, AttributesOfEtcd(other.Member.MemberId, other.Name));
        RestoreException refused = await RefusedAsync(leader, snapshot);
        Assert.Equal(
            (RestoreRefusal.NotSupported, $"member {other.Name} runs etcd, which cannot restore into the running cluster"),
            (refused.Why, refused.Message));

        // No command could end it any more.
        await RequireNothingAsync(cluster);
        refused = await Assert.ThrowsAsync<RestoreException>(() => leader.Member.Api.LiveRestores.SwitchAsync(prepared.Id, Cancel));
        Assert.Equal(RestoreRefusal.NotFound, refused.Why);
    }

    [Fact]
    public void Briefly_delayed_upgrade_announcement_does_not_refuse_the_restore()
    {
        var cluster = new TestCluster(3);
        cluster.Announce();
        TestMember asked = cluster.Elect(), upgraded = cluster.Running.First(member => member != asked);
        cluster.Finish(asked.Node.ProposeAsync(RaftCommand.Create(RaftCommandKind.ClusterMemberAttrSet, AttributesOfEtcd(upgraded.Id, "m"))));
        Task restore = asked.InOrder(() => asked.Member.Api.LiveRestores.PrepareAsync(SavedSnapshot.Pieces([]), 0, Cancel));
        cluster.Tick(2);
        Assert.False(restore.IsCompleted);

        cluster.Announce();
        cluster.Tick(2);

        // The snapshot is only looked at if the members are fit.
        Assert.Equal(RestoreRefusal.Damaged, Assert.IsType<RestoreException>(restore.Exception?.InnerException).Why);
    }

    [Fact]
    public async Task Only_a_prepared_snapshot_can_be_switched_to_or_discarded()
    {
        await using InProcessCluster cluster = await InProcessCluster.StartAsync(1);
        RunningMember member = await cluster.WaitForLeaderAsync();
        foreach (ulong id in (ulong[])[0, 1, member.Member.Applied.Value, ulong.MaxValue])
        {
            RestoreException[] refusals =
            [
                await Assert.ThrowsAsync<RestoreException>(() => member.Member.Api.LiveRestores.SwitchAsync(id, Cancel)),
                await Assert.ThrowsAsync<RestoreException>(() => member.Member.Api.LiveRestores.DiscardAsync(id, Cancel)),
            ];
            Assert.All(refusals, refused => Assert.Equal(
                (RestoreRefusal.NotFound, $"there is no prepared snapshot {id}: it was used, discarded or replaced, or the members have changed since"),
                (refused.Why, refused.Message)));
        }
    }

    private static Task<RestoreException> RefusedAsync(RunningMember member, byte[] snapshot) =>
        Assert.ThrowsAsync<RestoreException>(() => member.Member.Api.LiveRestores.PrepareAsync(SavedSnapshot.Pieces(snapshot), snapshot.Length, Cancel));

    private static byte[] AttributesOfEtcd(MemberId id, string name) => new ClusterMemberAttrSetRequest
    {
        MemberID = id.Value,
        MemberAttributes = new Attributes { Name = name, ClientUrls = { "http://older:2379" } },
    }.ToByteArray();

    private static Task AnnounceAsync(RunningMember through, byte[] attributes) =>
        through.DoAsync("the attributes", () => through.Member.Api.Proposals.ProposeAsync(RaftCommand.Create(RaftCommandKind.ClusterMemberAttrSet, attributes)));

    /// <summary>A snapshot of 300 KB, of another cluster.</summary>
    private static async Task<byte[]> LargeAsync()
    {
        await using InProcessCluster other = await InProcessCluster.StartAsync(1);
        RunningMember member = await other.WaitForLeaderAsync();
        for (int i = 0; i < 30; i++)
            await member.PutAsync("k" + i, new string('v', 10_000));

        return await SavedSnapshot.OfAsync(member.Member);
    }

    private static Task RequireNothingAsync(InProcessCluster cluster) => UntilAsync(() =>
        cluster.Running.Keys.All(name => Directory.GetFiles(Path.Combine(cluster.DataDir(name), "member", "snap"), "*prepared*").Length == 0), "no files");
}
