using Etcd.Server.Snapshots.OfflineRestore;
using Etcd.Server.Tests.DataDirectory.TakeOver;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.Snapshots.OfflineRestore;

/// <summary>
/// Goal: a single member whose folder is damaged loses what is damaged and nothing else, and is told what. Method: one byte of a folder that an
/// earlier version has left is changed, and its export read.
/// </summary>
public sealed class ExportTests
{
    private const string File = "/backup.db";
    private const string Records = "/data/member/store/0000000000000001.seg";
    private const string Manifest = "/data/member/store/MANIFEST";
    private const string Segment = "/data/member/wal/0000000000000000-0000000000000000.wal";

    private static readonly ObservedMemberState Whole = new(12433, 4145871619, 2575, 1, 2, "default 1");

    private readonly List<string> _told = [];

    [Theory]
    [InlineData("89f29ba", 12433, 4145871619)]
    [InlineData("f1cf85a0", 106, 1874783692)]
    [InlineData("8fabe3d1", 23, 106225418)]
    [InlineData("4a210bdd", 1000000115, 1726322636)]
    [InlineData("6b9eacd3", 28, 3154229121)]
    [InlineData("e9e10dd7", 56, 1507619696)]
    [InlineData("etcd-cut-3.7.1", 265, 2713075548)]
    public void Intact_data_directory_is_exported_completely_and_left_unchanged(string name, long revision, uint hash)
    {
        SimDisk disk = RecordedDataDirectory.Load(name);
        ObservedMemberState memberState = Export(disk);
        Assert.Equal((revision, hash), (memberState.Revision, memberState.Hash));
        Assert.Contains("no corruption found", Assert.Single(_told), StringComparison.Ordinal);
        Assert.Equal(["backup.db", "data"], disk.List("/"));
        Assert.Equal(memberState, RecordedDataDirectory.Start(disk));
    }

    [Fact]
    public void Corrupt_page_loses_only_its_records_which_are_reported()
    {
        SimDisk disk = RecordedDataDirectory.Load("89f29ba");
        disk.FlipBits(Records, 100_000, 1);
        ObservedMemberState memberState = Export(disk);
        int lost = _told.Count(line => line.Contains("corrupt: key \"k/0", StringComparison.Ordinal));
        Assert.InRange(lost, 1, 200);
        Assert.Equal(Whole.Revision, memberState.Revision);
        Assert.InRange(memberState.Keys, Whole.Keys - lost, Whole.Keys);
        Assert.Equal((Whole.Leases, Whole.Users, Whole.Members), (memberState.Leases, memberState.Users, memberState.Members));
    }

    [Theory]
    [InlineData(0)]
    [InlineData(-20)]
    public void Corrupt_header_or_index_loses_no_data(int offset)
    {
        SimDisk disk = RecordedDataDirectory.Load("89f29ba");
        disk.FlipBits(Records, offset < 0 ? disk.ReadAll(Records).Length + offset : offset, 1);
        Assert.Equal(Whole, Export(disk));
        Assert.Equal(2, _told.Count);
    }

    [Fact]
    public void One_manifest_is_enough()
    {
        SimDisk disk = RecordedDataDirectory.Load("89f29ba");
        disk.FlipBits(Manifest, 100, 1);
        Assert.Equal(Whole, Export(disk));
    }

    [Fact]
    public void Corrupt_log_is_exported_up_to_the_corruption()
    {
        SimDisk disk = RecordedDataDirectory.Load("89f29ba");
        disk.FlipBits(Segment, LogBytes.EndOfEntry(disk.ReadAll(Segment), 12_400) + 20, 1);
        ObservedMemberState memberState = Export(disk);
        Assert.InRange(memberState.Revision, 12_300, 12_432);
        Assert.Contains(_told, line => line.Contains("corrupt: the log after index 12400", StringComparison.Ordinal));
    }

    [Fact]
    public void Existing_output_is_not_overwritten()
    {
        SimDisk disk = RecordedDataDirectory.Load("89f29ba");
        disk.Place(File, [1]);
        Assert.Contains("exists", Assert.Throws<IOException>(() => Export(disk)).Message, StringComparison.Ordinal);
        Assert.Equal([1], disk.ReadAll(File));
    }

    private ObservedMemberState Export(SimDisk disk)
    {
        ExportCommand.Run(File, new ExportOptions { DataDir = "/data" }, disk, _told.Add);
        return RecordedDataDirectory.Read(disk.ReadAll(File));
    }
}
