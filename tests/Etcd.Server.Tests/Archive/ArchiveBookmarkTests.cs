using System.Text;
using Etcd.Server.Archive;
using Etcd.Server.Archive.Writing;
using Etcd.Server.Primitives;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.Archive;

/// <summary>Goal: the bookmark's checksum finds every flipped bit, and does not keep a member from being upgraded or rolled back.</summary>
public sealed class ArchiveBookmarkTests
{
    private const string Place = "s3://bucket/etcd";
    private const string FilePath = "/archive";

    private static readonly TimelineName Lineage = new(DateTimeOffset.UnixEpoch, 7, new MemberId(3));

    private readonly SimDisk _disk = new();

    public ArchiveBookmarkTests()
    {
        ArchiveBookmark bookmark = Open();
        bookmark.Save(ArchiveRoot.MountPoint);
        bookmark.Save(Lineage);
    }

    [Fact]
    public void Every_flipped_bit_is_reported()
    {
        for (int bit = 0; bit < 8 * _disk.ReadAll(FilePath).Length; bit++)
        {
            _disk.FlipBits(FilePath, bit / 8, (byte)(1 << (bit % 8)));
            Assert.Contains("archive is corrupt", Assert.Throws<IOException>(Open).Message, StringComparison.Ordinal);
            _disk.FlipBits(FilePath, bit / 8, (byte)(1 << (bit % 8)));
        }

        Assert.Equal((Lineage, ArchiveRoot.MountPoint), (Open().Lineage, Open().Root));
    }

    [Fact]
    public void The_parser_of_release_0_3_0_reads_every_field()
    {
        string[] lines = Encoding.UTF8.GetString(_disk.ReadAll(FilePath)).Split('\n', 3);

        Assert.Equal((Lineage.ToString(), ArchiveRoot.MountPoint, Place), (lines[0], Enum.Parse<ArchiveRoot>(lines[1]), lines[2]));
    }

    [Fact]
    public void A_file_of_release_0_3_0_is_read_and_gets_a_checksum()
    {
        byte[] current = _disk.ReadAll(FilePath);
        _disk.Place(FilePath, Encoding.UTF8.GetBytes($"{Lineage}\nMountPoint\n{Place}"));

        ArchiveBookmark bookmark = Open();
        bookmark.Save(bookmark.Root);

        Assert.Equal(current, _disk.ReadAll(FilePath));
    }

    private ArchiveBookmark Open() => new(_disk, "/", Place, isNewLog: false, CancellationToken.None);
}
