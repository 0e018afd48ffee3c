using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Wal;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.Io;

/// <summary>
/// What every <see cref="IFileSystem"/> does, whatever is below it. Run on the operating system's and on the simulated
/// one, so that what is proven on the simulated one means something on the real one.
/// </summary>
public abstract class FileSystemContract
{
    private protected abstract IFileSystem Files { get; }

    protected abstract string Root { get; }

    [Fact]
    public void Reads_what_was_written_where_it_was_written()
    {
        using IDataFile file = Files.Open(At("a"), FileOpenMode.CreateNew);
        file.WriteAt([1, 2, 3], 0);
        file.WriteAt([9], 1);
        file.WriteAt([7], 5);

        byte[] read = new byte[10];
        Assert.Equal(6, file.ReadAt(read, 0));
        Assert.Equal([1, 9, 3, 0, 0, 7], read[..6]);
        Assert.Equal(6, file.Length);
        Assert.Equal(2, file.ReadAt(read, 4));
        Assert.Equal(0, file.ReadAt(read, 6));
        Assert.Equal(0, file.ReadAt(read, 600));
    }

    [Fact]
    public void Gathered_buffers_are_written_one_behind_the_other()
    {
        using IDataFile file = Files.Open(At("a"), FileOpenMode.CreateNew);
        file.WriteAt([new byte[] { 1, 2 }, ReadOnlyMemory<byte>.Empty, new byte[] { 3 }], 4);
        Assert.Equal([0, 0, 0, 0, 1, 2, 3], Content(file));
    }

    [Fact]
    public void The_length_can_be_cut_and_grows_with_zeros()
    {
        using IDataFile file = Files.Open(At("a"), FileOpenMode.CreateNew);
        file.WriteAt([1, 2, 3, 4], 0);
        file.SetLength(2);
        file.SetLength(5);
        Assert.Equal([1, 2, 0, 0, 0], Content(file));
    }

    [Fact]
    public void Preallocation_gains_zeros_and_keeps_what_is_there()
    {
        using IDataFile file = Files.Open(At("a"), FileOpenMode.CreateNew);
        file.Preallocate(0);
        file.WriteAt([1, 2], 0);
        file.Preallocate(4096);
        Assert.Equal(4096, file.Length);
        Assert.Equal([1, 2, .. new byte[4094]], Content(file));
        file.Preallocate(10);
        Assert.Equal(4096, file.Length);
    }

    [Fact]
    public void Syncs_of_a_healthy_file_succeed()
    {
        using IDataFile file = Files.Open(At("a"), FileOpenMode.CreateNew);
        file.WriteAt([1], 0);
        file.DataSync();
        file.FullSync();
        Files.SyncDirectory(Root);
        Assert.False(file.IsPoisoned);
    }

    [Fact]
    public void Open_modes_differ_in_what_they_do_about_an_existing_file()
    {
        Assert.Equal(FileSystemError.NotFound, Fails(() => Files.Open(At("a"), FileOpenMode.Read)));
        Assert.Equal(FileSystemError.NotFound, Fails(() => Files.Open(At("a"), FileOpenMode.ReadWrite)));
        Files.Open(At("a"), FileOpenMode.CreateNew).Dispose();
        Assert.Equal(FileSystemError.AlreadyExists, Fails(() => Files.Open(At("a"), FileOpenMode.CreateNew)));

        using (IDataFile file = Files.Open(At("a"), FileOpenMode.ReadWrite))
            file.WriteAt([1], 0);

        using (IDataFile file = Files.Open(At("a"), FileOpenMode.Read))
        {
            Assert.Equal([1], Content(file));
            Assert.Equal(FileSystemError.AccessDenied, Fails(() => file.WriteAt([2], 0)));
        }

        using IDataFile truncated = Files.Open(At("a"), FileOpenMode.CreateOrTruncate);
        Assert.Equal(0, truncated.Length);
    }

    [Fact]
    public void A_lock_excludes_another_open_file_until_it_is_closed()
    {
        using (Files.OpenLocked(At("a"), FileOpenMode.CreateNew))
            Assert.Null(Files.TryLockOrCreate(At("a")));

        Files.OpenLocked(At("a"), FileOpenMode.ReadWrite).Dispose();
        Assert.Equal(FileSystemError.NotFound, Fails(() => Files.TryOpenLocked(At("b"), FileOpenMode.ReadWrite)));
    }

    [Fact]
    public void A_lock_stays_with_the_file_when_it_is_renamed()
    {
        using IDataFile first = Files.OpenLocked(At("a"), FileOpenMode.CreateNew);
        Files.Rename(At("a"), At("b"));
        Assert.Null(Files.TryOpenLocked(At("b"), FileOpenMode.ReadWrite));
    }

    [Fact]
    public void Readers_and_a_lock_do_not_block_each_other()
    {
        Create("a", 1);
        using IDataFile earlier = Files.Open(At("a"), FileOpenMode.Read);
        using IDataFile locked = Files.OpenLocked(At("a"), FileOpenMode.ReadWrite);
        locked.WriteAt([2, 3], 0);
        using (IDataFile later = Files.Open(At("a"), FileOpenMode.Read))
            Assert.Equal([2, 3], Content(later));

        Assert.Equal([2, 3], Content(earlier));
        Assert.Null(Files.TryOpenLocked(At("a"), FileOpenMode.ReadWrite));
    }

    [Fact]
    public void A_deleted_file_frees_its_name_while_it_is_still_read()
    {
        Create("a", 1);
        using IDataFile reader = Files.Open(At("a"), FileOpenMode.Read);
        Files.DeleteFile(At("a"));
        Assert.DoesNotContain("a", Files.List(Root));
        Create("a", 2);
        Assert.Equal([1], Content(reader));
    }

    /// <summary>What --archive, etcdutl, --max-wals 1 and a second member do to a locked log.</summary>
    [Fact]
    public void A_locked_log_can_be_followed_read_and_purged_but_not_taken()
    {
        using var log = WriteAheadLog.Create(Files, Root, new byte[] { 1 }, new WalOptions { SegmentBytes = 8192, BufferBytes = 4096 });
        using var tail = new WalTailReader(Files, Root, new LogIndex(1));
        using var stalled = new WalTailReader(Files, Root, new LogIndex(1));
        for (var index = new LogIndex(1); index.Value <= 6; index = index.Next)
        {
            log.Append(new HardState(new Term(1), MemberId.None, index), [new Entry(new Term(1), index, EntryType.Normal, new byte[5000])]);
            log.Sync();
        }

        tail.Read(log.LastIndex, int.MaxValue);
        Assert.Equal(log.LastIndex, tail.Final);
        Assert.Equal(6, WriteAheadLog.Read(Files, Root, WalSnapshotMark.Beginning).Entries.Count);
        Assert.Equal(WalError.Locked, Assert.Throws<WalException>(() => WriteAheadLog.RequireUnlocked(Files, Root)).Error);

        Assert.Empty(WalPurge.RunOnce(Files, Root, 1));
        log.ReleaseLockTo(log.LastIndex);
        Assert.NotEmpty(WalPurge.RunOnce(Files, Root, 1));
        Assert.Empty(WalPurge.RunOnce(Files, Root, 1));
    }

    [Fact]
    public void Names_are_listed_in_ordinal_order()
    {
        foreach (string name in new[] { "b", "a", "D", "10", "9" })
            Files.Open(At(name), FileOpenMode.CreateNew).Dispose();

        Files.CreateDirectory(At("C"));
        Assert.Equal(["10", "9", "C", "D", "a", "b"], Files.List(Root));
        Assert.Equal(FileSystemError.NotFound, Fails(() => Files.List(At("none"))));
    }

    [Fact]
    public void Renaming_a_file_replaces_the_one_with_the_new_name()
    {
        Create("a", 1);
        Create("b", 2);
        Files.Rename(At("a"), At("b"));
        Assert.False(Files.FileExists(At("a")));
        using IDataFile file = Files.Open(At("b"), FileOpenMode.Read);
        Assert.Equal([1], Content(file));
        Assert.Equal(FileSystemError.NotFound, Fails(() => Files.Rename(At("a"), At("c"))));
    }

    [Fact]
    public void Renaming_a_directory_takes_its_files_along_and_replaces_nothing()
    {
        Files.CreateDirectory(At("d"));
        Create("d/a", 1);
        Files.CreateDirectory(At("e"));
        Assert.Equal(FileSystemError.AlreadyExists, Fails(() => Files.Rename(At("d"), At("e"))));
        Files.Rename(At("d"), At("f"));
        Assert.True(Files.FileExists(At("f/a")));
        Assert.False(Files.DirectoryExists(At("d")));
    }

    [Fact]
    public void Deleting_a_missing_file_or_a_nonempty_directory_fails()
    {
        Files.CreateDirectory(At("d"));
        Create("d/a", 1);
        Assert.Equal(FileSystemError.NotEmpty, Fails(() => Files.DeleteDirectory(At("d"))));
        Files.DeleteFile(At("d/a"));
        Assert.Equal(FileSystemError.NotFound, Fails(() => Files.DeleteFile(At("d/a"))));
        Files.DeleteDirectory(At("d"));
        Assert.Equal(FileSystemError.NotFound, Fails(() => Files.DeleteDirectory(At("d"))));
        Assert.Empty(Files.List(Root));
    }

    [Fact]
    public void Directories_are_created_one_at_a_time_or_durably_with_their_parents()
    {
        Assert.Equal(FileSystemError.NotFound, Fails(() => Files.CreateDirectory(At("x/y"))));
        Files.CreateDirectoryDurably(At("x/y/z"));
        Files.CreateDirectoryDurably(At("x/y/z"));
        Files.CreateDirectoryDurably(At("x/v/w") + "/");
        Assert.True(Files.DirectoryExists(At("x/v/w")));
        Assert.Equal(FileSystemError.AlreadyExists, Fails(() => Files.CreateDirectory(At("x"))));
        Create("x/y/a", 1);
        Files.DeleteTree(At("x"));
        Files.DeleteTree(At("x"));
        Assert.Empty(Files.List(Root));
    }

    private protected static FileSystemError Fails(Action action) => Assert.Throws<FileSystemException>(action).Error;

    private protected static byte[] Content(IDataFile file)
    {
        byte[] content = new byte[file.Length];
        Assert.Equal(content.Length, file.ReadAt(content, 0));
        return content;
    }

    protected string At(string name) => Path.Combine(Root, name);

    protected void Create(string name, byte content)
    {
        using IDataFile file = Files.Open(At(name), FileOpenMode.CreateNew);
        file.WriteAt([content], 0);
    }
}
