using Etcd.Server.DataDirectory;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Storage.Disk;
using Etcd.Server.Wal;

namespace Etcd.Server.Tests.Node;

/// <summary>A member and its store's folder: what a restart reads, what a checkpoint lets go of, and folders that it does not start on.</summary>
public sealed class MemberStoreTests
{
    private readonly TestCluster _cluster = new(1);
    private readonly TestMember _member;

    public MemberStoreTests()
    {
        _member = _cluster.Elect();
        _member.Grant(7, ttl: 100);
        for (int i = 0; i < 300; i++)
        {
            _member.Put($"k{i % 40}", new string('v', 900), lease: i % 40 == 5 ? 7 : 0);
            _cluster.Run();
        }
    }

    [Fact]
    public void Restart_applies_only_the_log_after_the_checkpoint()
    {
        LogIndex applied = _member.Node.Applied;
        Restart();
        Assert.True(_member.Recovered.Log.Applied.Value + (2 * TestCluster.CheckpointEntries) > applied.Value, $"began at {_member.Recovered.Log.Applied}");
        Assert.True(_member.Recovered.Log.Entries.Count < 2 * TestCluster.CheckpointEntries);
        Assert.Equal(301, _member.Store.CurrentRevision);
        Assert.Equal(900, _member.Get("k39")!.Length);
        Assert.Equal([7L], _member.Leases.List().Select(l => l.Value));
        Assert.Equal(["k5"], _member.Leases.TimeToLive(new LeaseId(7), withKeys: true).Keys.Select(k => System.Text.Encoding.ASCII.GetString(k.Span)));
        Assert.Equal(_member.Id, Assert.Single(_member.State.Current.Members).Id);
        Assert.Equal([_member.Id], _member.Recovered.Log.Configuration.Voters);
    }

    [Fact]
    public void Entries_wait_for_a_slow_checkpoint_instead_of_filling_the_memory()
    {
        _member.Checkpoints = new() { Bytes = 20_000, UnwrittenBytesMax = 50_000 };
        Restart();
        _member.IsStoreStalled = true;
        Task[] puts = [.. Enumerable.Range(0, 200).Select(i => _member.Put($"n{i}", new string('v', 900)))];
        _cluster.Run();
        Assert.InRange(_member.Store.UnwrittenBytes, 50_000, 51_000);
        Assert.False(puts[^1].IsCompleted);

        _member.IsStoreStalled = false;
        _cluster.Run();
        Assert.All(puts, static put => Assert.True(put.IsCompletedSuccessfully));
        Assert.Equal(501, _member.Store.CurrentRevision);
    }

    [Fact]
    public void A_small_store_keeps_few_records_in_memory()
    {
        _member.Checkpoints = new() { BytesMin = 200_000 };
        Restart();
        for (int i = 0; i < 100; i++)
        {
            _member.Put("k", new string('v', 9000));
            _cluster.Run();
        }

        Assert.InRange(_member.Store.UnwrittenBytes, 0, 250_000);
    }

    [Fact]
    public void Early_checkpoints_leave_a_slow_disk_time_to_free_space()
    {
        _member.Checkpoints = new() { BytesMin = 200_000 };
        Restart();
        _member.IsStoreStalled = true;
        _member.Store.Compact(_member.Store.CurrentRevision);
        Task done = _member.Machine.DefragmentAsync();
        _member.Node.ExpectMaintenance();
        for (int i = 0; i < 20 && !done.IsCompleted; i++)
        {
            _member.Put("k", new string('v', 300_000));
            _cluster.Run();
            _member.Store.RunDiskOnce();
            // Under load, the end of a batch is the first to see that the job is done.
            _member.Machine.Publish(_member.Node.Applied);
        }

        Assert.True(done.IsCompletedSuccessfully);
    }

    [Fact]
    public void Refused_entries_do_not_pile_up_for_a_restart()
    {
        _member.Checkpoints = new() { Bytes = 20_000 };
        Restart();
        for (int i = 0; i < 100; i++)
        {
            _member.Put("k", new string('v', 900), lease: 8);
            _cluster.Run();
        }

        Restart();
        Assert.InRange(_member.Recovered.Log.Entries.Count, 0, 25);
    }

    [Fact]
    public void Log_before_a_checkpoint_is_purged()
    {
        string[] segments = [.. _member.Disk.List(TestMember.Folders.Wal).Where(n => n.EndsWith(".wal", StringComparison.Ordinal))];
        Assert.InRange(segments.Length, 1, 2);
        Assert.DoesNotContain("0000000000000000-0000000000000000.wal", segments);
    }

    [Fact]
    public void Member_with_a_purged_log_and_no_store_is_refused()
    {
        _member.Crash();
        _member.Disk.DeleteTree(TestMember.Folders.Store);
        Assert.Equal(WalError.FileNotFound, Assert.Throws<WalException>(_member.Boot).Error);
    }

    [Fact]
    public void A_store_of_another_member_is_refused_and_stays_as_it_is()
    {
        TestMember other = _cluster.Join(TestCluster.NewMember(2));
        other.Disk.KillProcess();
        foreach (string name in _member.Disk.List(TestMember.Folders.Store))
            other.Disk.Place(TestMember.Folders.Store + "/" + name, _member.Disk.ReadAll(TestMember.Folders.Store + "/" + name));

        // Its log does not reach so far, which is noticed first; a log that does would not help.
        Assert.ThrowsAny<IOException>(other.Boot);
        var folder = StoreFolder.Open(other.Disk, TestMember.Folders.Store);
        Assert.Equal(StoreError.Foreign, Assert.Throws<StoreException>(() => folder.Begin(77, other.Id)).Error);
        Assert.Equal(_member.Disk.List(TestMember.Folders.Store), other.Disk.List(TestMember.Folders.Store));
    }

    [Fact]
    public void A_second_member_on_the_same_store_with_another_log_is_refused()
    {
        var folders = new MemberFolders("/elsewhere/wal", TestMember.Folders.Snapshots);
        var bootstrap = new MemberBootstrap(_member.Id, 77, [TestCluster.NewMember(1)]);
        Assert.ThrowsAny<IOException>(() => MemberRecovery.Open(_member.Disk, folders, bootstrap, TestMember.Wal));
        Assert.Equal(900, _member.Get("k1")!.Length);
    }

    [Fact]
    public void A_read_only_disk_is_refused()
    {
        _member.Crash();
        var files = new ReadOnlyFiles(_member.Disk);
        var bootstrap = new MemberBootstrap(_member.Id, 77, [TestCluster.NewMember(1)]);
        FileSystemException refused = Assert.Throws<FileSystemException>(
            () => MemberRecovery.Open(files, TestMember.Folders, bootstrap, TestMember.Wal));
        Assert.Equal(FileSystemError.AccessDenied, refused.Error);
        _member.Boot();
        Assert.Equal(900, _member.Get("k1")!.Length);
    }

    [Fact]
    public void A_full_disk_under_a_checkpoint_costs_the_checkpoint_and_nothing_else()
    {
        // Room for the log's segment, which is set aside already, and no more.
        _member.Disk.CapacityBytes = _member.Disk.UsedBytes + 10;
        ulong before = _member.Store.CurrentRevision is var revision ? (ulong)revision : 0;
        for (int i = 0; i < TestCluster.CheckpointEntries + 1; i++)
        {
            _member.Put("full", $"{i}");
            _cluster.Run();
        }

        Assert.True(_member.IsUp);
        Assert.Equal(before + TestCluster.CheckpointEntries + 1, (ulong)_member.Store.CurrentRevision);
        _member.Disk.CapacityBytes = long.MaxValue;
        for (int i = 0; i < TestCluster.CheckpointEntries; i++)
        {
            _member.Put("full", $"again {i}");
            _cluster.Run();
        }

        LogIndex applied = _member.Node.Applied;
        Restart();
        Assert.True(_member.Recovered.Log.Applied.Value + (2 * TestCluster.CheckpointEntries) > applied.Value);
        Assert.Equal($"again {TestCluster.CheckpointEntries - 1}", _member.Get("full"));
    }

    [Fact]
    public async Task Defragment_gives_space_back_and_returns()
    {
        _member.Store.Compact(_member.Store.CurrentRevision);
        Task done = _member.Machine.DefragmentAsync();
        _member.Node.ExpectMaintenance();
        for (int i = 0; i < 10_000 && !done.IsCompleted; i++)
            _cluster.Run();

        Assert.True(done.IsCompletedSuccessfully);
        await done;
        long bytes = _member.Disk.List(TestMember.Folders.Store).Sum(n => (long)_member.Disk.ReadAll(TestMember.Folders.Store + "/" + n).Length);
        Assert.InRange(bytes, 40 * 900, 60 * 900);
        Restart();
        Assert.Equal(900, _member.Get("k17")!.Length);
    }

    [Fact]
    public async Task Defragment_is_done_without_another_entry_after_the_disk_was_full()
    {
        _member.Disk.CapacityBytes = _member.Disk.UsedBytes + 10;
        await Assert.ThrowsAsync<IOException>(Defragment);
        Assert.True(_member.IsUp);
        _member.Disk.CapacityBytes = long.MaxValue;
        await Defragment();
    }

    private async Task Defragment()
    {
        Task done = _member.Machine.DefragmentAsync();
        _member.Node.ExpectMaintenance();
        for (int i = 0; i < 10_000 && !done.IsCompleted; i++)
            _cluster.Run();

        Assert.True(done.IsCompleted);
        await done;
    }

    private void Restart()
    {
        _member.Crash();
        _member.Boot();
        _cluster.Elect();
        _cluster.Run();
    }

    /// <summary>A disk that is mounted for reading only.</summary>
    private sealed class ReadOnlyFiles(IFileSystem inner) : IFileSystem
    {
        public IDataFile Open(string path, FileOpenMode mode) => mode == FileOpenMode.Read ? inner.Open(path, mode) : throw Refuse("open", path);

        public IDataFile? TryOpenLocked(string path, FileOpenMode mode) => throw Refuse("open", path);

        public bool FileExists(string path) => inner.FileExists(path);

        public bool DirectoryExists(string path) => inner.DirectoryExists(path);

        public void CreateDirectory(string path) => throw Refuse("create directory", path);

        public IReadOnlyList<string> List(string directory) => inner.List(directory);

        public void Rename(string from, string to) => throw Refuse("rename", from);

        public void DeleteFile(string path) => throw Refuse("delete", path);

        public void DeleteDirectory(string path) => throw Refuse("delete directory", path);

        public long FreeBytes(string directory) => inner.FreeBytes(directory);

        public void SyncDirectory(string path)
        {
        }

        private static FileSystemException Refuse(string operation, string path) =>
            new(FileSystemError.AccessDenied, operation, path, "read-only file system");
    }
}
