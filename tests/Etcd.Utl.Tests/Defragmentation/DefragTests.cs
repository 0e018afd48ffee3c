using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Apply;
using Etcd.Server.Commands;
using Etcd.Server.Io.Os;
using Etcd.Server.Lease;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;
using Etcd.TestKit.Processes;
using Google.Protobuf;

namespace Etcd.Utl.Tests.Defragmentation;

/// <summary>Goal: the space that a compaction has freed comes back, and nothing else changes.</summary>
public sealed class DefragTests
{
    private const int Puts = 500;

    [Fact]
    public async Task Defragmentation_reclaims_the_free_space_of_a_stopped_member()
    {
        using var temp = new TempFolder();
        string store = Path.Combine(temp.Path, "member", "store");
        WriteCompactedStore(store);
        long before = Size(store);
        await Utl.SucceedAsync("defrag", "--data-dir", temp.Path);
        Assert.InRange(Size(store), 1, before / 10);
        var after = StoreFolder.Open(OsFileSystem.Instance, store);
        Assert.Equal((Puts + 1, (ulong)Puts + 1), (after.Revision, after.Mark!.Value.Index.Value));
    }

    [Theory]
    [InlineData("89f29ba")]
    [InlineData("etcd-cut-3.7.1")]
    public async Task Defragmentation_preserves_existing_data_directories(string name)
    {
        using var folder = new DataDirectoryFixture(name);
        string hash = await Utl.SucceedAsync("hashkv", folder.DataDir);
        await Utl.SucceedAsync("defrag", "--data-dir", folder.DataDir);
        Assert.Equal(hash, await Utl.SucceedAsync("hashkv", folder.DataDir));
        Assert.Contains("no corruption found", await Utl.SucceedAsync("verify", "--data-dir", folder.DataDir), StringComparison.Ordinal);
    }

    /// <summary>A member that was killed after it had agreed on a compaction, and before it deleted anything.</summary>
    private static void WriteCompactedStore(string path)
    {
        using var folder = StoreFolder.Open(OsFileSystem.Instance, path, syncs: false);
        folder.Begin(clusterId: 1, new MemberId(1));
        var store = new MvccStore(folder);
        var state = new StateMachine(store, new LeaseManager(new FakeTimeProvider()), new ClusterState(1))
        {
            Checkpoints = new CheckpointOptions { Entries = Puts + 1 },
        };
        for (ulong i = 1; i <= Puts; i++)
        {
            var put = new PutRequest { Key = ByteString.CopyFromUtf8("k"), Value = ByteString.CopyFrom(new byte[2000]) };
            Apply(state, i, RaftCommandKind.Put, put);
        }

        Apply(state, Puts + 1, RaftCommandKind.Compaction, new CompactionRequest { Revision = Puts + 1 });
        state.Publish(new LogIndex(Puts + 1));
        Assert.True(store.RunDiskOnce());
    }

    private static void Apply(StateMachine state, ulong index, RaftCommandKind kind, IMessage request)
    {
        var command = RaftCommand.Create(kind, request.ToByteArray());
        command.Seal(index);
        state.Apply(new Entry(new Term(1), new LogIndex(index), EntryType.Normal, command.Data), out _);
    }

    private static long Size(string folder) => Directory.EnumerateFiles(folder, "*.seg").Sum(f => new FileInfo(f).Length);
}
