using System.IO.Compression;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Server.Apply;
using Etcd.Server.Commands;
using Etcd.Server.DataDirectory;
using Etcd.Server.Io;
using Etcd.Server.Lease;
using Etcd.Server.Membership;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Storage;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Wal;
using Etcd.TestKit;
using Etcd.TestKit.Disk;
using Google.Protobuf;

namespace Etcd.Server.Tests.DataDirectory.TakeOver;

/// <summary>What clients find in a member that was started on a folder.</summary>
/// <param name="Revision">The revision.</param>
/// <param name="Hash">HashKV.</param>
/// <param name="Keys">How many keys.</param>
/// <param name="Leases">How many leases.</param>
/// <param name="Users">How many users.</param>
/// <param name="Members">The members: name, whether it votes, how many client URLs.</param>
internal sealed record ObservedMemberState(long Revision, uint Hash, long Keys, int Leases, int Users, string Members);

/// <summary>
/// Data folders that real programs have left (testdata/folders), on a simulated disk, and a member that is started on them as far as that all
/// of its log is applied.
/// </summary>
internal static class RecordedDataDirectory
{
    /// <summary>Where they are put.</summary>
    public static readonly MemberFolders Folders = new("/data/member/wal", "/data/member/snap");

    /// <summary>How their logs are gone on with.</summary>
    public static readonly WalOptions Options = new() { SegmentBytes = 16 * 1024 };

    private static readonly MemberBootstrap Nobody = new(MemberId.None, 0, []);

    /// <summary>A disk with a folder.</summary>
    public static SimDisk Load(string name, SimDiskOptions? options = null)
    {
        var disk = new SimDisk(options);
        using ZipArchive zip = ZipFile.OpenRead(Path.Combine(Repository.Root, "tests/Etcd.Server.Tests/testdata/folders", name + ".zip"));
        foreach (ZipArchiveEntry entry in zip.Entries)
        {
            string path = "/data/" + entry.FullName;
            disk.CreateDirectoryDurably(Path.GetDirectoryName(path)!);
            using var content = new MemoryStream();
            using (Stream from = entry.Open())
                from.CopyTo(content);

            disk.Place(path, content.ToArray());
        }

        return disk;
    }

    /// <summary>Opens the folder.</summary>
    public static RecoveredMember Open(SimDisk disk) => MemberRecovery.Open(disk, Folders, Nobody, Options);

    /// <summary>Starts a member, applies its log, and ends it as a kill does.</summary>
    public static ObservedMemberState Start(SimDisk disk)
    {
        using RecoveredMember member = Open(disk);
        ObservedMemberState memberState = Apply(member);
        disk.KillProcess();
        return memberState;
    }

    /// <summary>Appends transactions to the log, each of which puts a key of its own.</summary>
    public static void AppendTransactions(SimDisk disk, int count)
    {
        WalOpenResult found = WriteAheadLog.OpenForAppend(disk, Folders.Wal, WalSnapshotMark.Beginning, Options);
        using WriteAheadLog log = found.Log;
        ulong last = found.Entries[^1].Index.Value;
        Entry[] entries = [.. Enumerable.Range(1, count).Select(i => new Entry(
            found.HardState.Term, new LogIndex(last + (ulong)i), EntryType.Normal, Transaction(i)))];
        log.Append(found.HardState with { Commit = entries[^1].Index }, entries);
        log.Sync();
    }

    /// <summary>Makes a store of what the log alone has, whatever it goes on from, with a checkpoint at its end.</summary>
    public static void BeginWithNothing(SimDisk disk)
    {
        WalContent log = WriteAheadLog.Read(disk, Folders.Wal, WalSnapshotMark.Beginning);
        var owner = MemberMetadata.Decode(log.Metadata.Span);
        using var folder = StoreFolder.Open(disk, Folders.Store);
        folder.Begin(owner.ClusterId, owner.Member);
        var store = new MvccStore(folder);
        var machine = new StateMachine(store, new LeaseManager(new FakeTimeProvider()), new ClusterState(owner.ClusterId))
        {
            Checkpoints = new CheckpointOptions { Entries = 1 },
        };
        ApplyAll(machine, log.Entries);
        Assert.True(store.RunDiskOnce());
        disk.KillProcess();
    }

    /// <summary>Applies a member's state and its log.</summary>
    public static ObservedMemberState Apply(RecoveredMember member)
    {
        var store = new MvccStore(member.Store);
        var leases = new LeaseManager(new FakeTimeProvider());
        var cluster = new ClusterState(member.ClusterId);
        var machine = new StateMachine(store, leases, cluster);
        Assert.Null(member.InstallInto(machine));
        ApplyAll(machine, member.Log.Entries);
        return Describe(store, leases, cluster, machine);
    }

    /// <summary>What a snapshot has, without the hash at its end.</summary>
    public static ObservedMemberState Read(byte[] snapshot)
    {
        var store = new MvccStore();
        var leases = new LeaseManager(new FakeTimeProvider());
        var cluster = new ClusterState(1);
        var machine = new StateMachine(store, leases, cluster);
        machine.Install(new MemoryStream(snapshot[..^32]), new LogIndex(1), new Term(1));
        return Describe(store, leases, cluster, machine);
    }

    private static ObservedMemberState Describe(MvccStore store, LeaseManager leases, ClusterState cluster, StateMachine machine)
    {
        Assert.Equal(ReadStatus.Ok, store.HashKv(0, out HistoryHash hash, out long revision));
        long keys = store.Read(new RangeResult(), static (StoreSnapshot now, RangeResult result) =>
        {
            now.Range(new RangeQuery { Key = "\0"u8, RangeEnd = "\0"u8, CountOnly = true }, result);
            return result.Count;
        });
        return new ObservedMemberState(
            revision, hash.Hash, keys, leases.Count, machine.Auth.Current.Users.Count,
            string.Join(", ", cluster.Current.Members.Select(m => $"{m.Name}{(m.IsLearner ? " learns" : "")} {m.ClientUrls.Count}").Order(StringComparer.Ordinal)));
    }

    private static ReadOnlyMemory<byte> Transaction(int number)
    {
        var put = new PutRequest { Key = ByteString.CopyFromUtf8($"txn{number}") };
        var command = RaftCommand.Create(
            RaftCommandKind.Txn, new TxnRequest { Success = { new RequestOp { RequestPut = put } } }.ToByteArray());
        command.Seal((ulong)number);
        return command.Data;
    }

    private static void ApplyAll(StateMachine machine, IReadOnlyList<Entry> entries)
    {
        foreach (Entry entry in entries)
        {
            if (entry.Type == EntryType.ConfChange)
            {
                machine.ApplyConfChange(entry, out _, out _);
            }
            else
            {
                machine.Apply(entry, out _);
            }
        }

        machine.Publish(entries.Count > 0 ? entries[^1].Index : default);
    }
}
