using System.Security.Cryptography;
using System.Text;
using Etcd.Server.Admission;
using Etcd.Server.Bolt;
using Etcd.Server.Primitives;
using Etcd.Server.Snapshots.Prepared;
using Etcd.Server.Snapshots.State;
using Etcd.Server.Storage;
using Etcd.Server.Tests.Storage.Disk;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.Snapshots.Prepared;

/// <summary>Goal: a prepared state takes disk space only for as long as it can be used.</summary>
public sealed class PreparedStatesTests
{
    private const string Folder = "/snap";

    private static readonly LogIndex Id = new(5);

    /// <summary>The member that sends a state tries the next URL if it lost the connection.</summary>
    [Fact]
    public async Task A_state_that_arrives_twice_leaves_nothing_behind()
    {
        var disk = new SimDisk();
        disk.CreateDirectory(Folder);
        using var rig = new DiskRig(disk, budget: new MemoryBudget(16 << 20));

        // With little memory, the state is written beside the store while it is loaded.
        var states = new PreparedStates(new PreparedFiles(disk, Folder), rig.Store, static work => work());
        long before = disk.UsedBytes;
        for (int i = 0; i < 2; i++)
        {
            Receive(states);
            Assert.Equal(10, (await states.LoadAsync(Id)).Keys);
        }

        states.Withdraw(Id);
        Assert.Equal(before, disk.UsedBytes);
    }

    /// <summary>A file that is not durable must not take the place of one that a member has already confirmed, also after a restart.</summary>
    [Fact]
    public void A_state_is_new_only_once()
    {
        var disk = new SimDisk();
        disk.CreateDirectory(Folder);
        using var rig = new DiskRig(disk);
        PreparedStates states = NewStates();
        Assert.Equal([true, false, false, true], new ulong[] { 5, 5, 4, 6 }.Select(id => states.IsFirst(new LogIndex(id))));

        Receive(states);
        PreparedStates restarted = NewStates();
        restarted.Recover(new LogIndex(4), default);
        Assert.Equal([false, true], new ulong[] { 5, 6 }.Select(id => restarted.IsFirst(new LogIndex(id))));

        PreparedStates NewStates() => new(new PreparedFiles(disk, Folder), rig.Store, static work => work());
    }

    private static void Receive(PreparedStates states)
    {
        using IncomingState incoming = states.Files.Begin(0);
        byte[] database = Database();
        incoming.Write(database);
        incoming.Write(SHA256.HashData(database));
        incoming.Complete();
        incoming.Sync();
        states.Add(incoming, Id);
    }

    /// <summary>More than an import keeps in memory.</summary>
    private static byte[] Database()
    {
        var keys = new List<KeyValuePair<byte[], byte[]>>();
        for (int i = 2; i < 12; i++)
        {
            var fields = new KeyValueFields { Key = Encoding.ASCII.GetBytes($"k{i}"), CreateRevision = i, ModRevision = i, Version = 1, Value = new byte[1_000_000] };
            byte[] record = new byte[KeyValueCodec.Size(fields)];
            KeyValueCodec.Write(record, fields);
            byte[] revision = new byte[StateBuckets.RevisionBytes];
            StateBuckets.WriteRevision(revision, new Revision(i, 0), isTombstone: false);
            keys.Add(new(revision, record));
        }

        var database = new MemoryStream();
        new BoltWriter([BoltBucket.Of(StateBuckets.Key, keys), BoltBucket.Of(StateBuckets.Meta, [])]).WriteTo(database);
        return database.ToArray();
    }
}
