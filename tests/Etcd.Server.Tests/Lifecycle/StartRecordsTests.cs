using System.Text;
using Etcd.Server.Lifecycle;
using Etcd.Server.Primitives;
using Etcd.TestKit.Disk;

namespace Etcd.Server.Tests.Lifecycle;

/// <summary>Goal: a corrupt STARTS file is never believed, and one that an older release has rewritten is. Method: each bit is flipped in turn.</summary>
public sealed class StartRecordsTests
{
    private const string File = "/member/STARTS";
    private readonly byte[] _saved;

    public StartRecordsTests()
    {
        var disk = new SimDisk();
        new StartRecords(disk, "/member", syncs: true).Remember([new(new MemberId(1), "a1"), new(new MemberId(2), "b2")]);
        _saved = disk.ReadAll(File);
    }

    [Fact]
    public void A_flipped_bit_changes_no_record_or_is_reported_with_the_name_of_the_file()
    {
        for (int bit = 0; bit < 8 * _saved.Length; bit++)
        {
            byte[] flipped = [.. _saved];
            flipped[bit / 8] ^= (byte)(1 << (bit % 8));

            Exception? failure = Record.Exception(() => Assert.Equal("1=a1,2=b2", IncarnationsIn(flipped)));

            Assert.True(failure is null
                || (failure is IOException && failure.Message.Contains("STARTS is corrupt", StringComparison.Ordinal)), $"bit {bit}: {failure}");
        }
    }

    [Fact]
    public void A_file_that_an_older_release_has_changed_is_read_despite_its_old_checksum()
    {
        // Those releases keep unknown lines, and sort all of them.
        IEnumerable<string> lines = Encoding.ASCII.GetString(_saved).Split('\n', StringSplitOptions.RemoveEmptyEntries).Append("incarnation-3 c3");

        Assert.Equal("1=a1,2=b2,3=c3", IncarnationsIn(
            Encoding.ASCII.GetBytes(string.Concat(lines.Order(StringComparer.Ordinal).Select(static line => line + "\n")))));
    }

    private static string IncarnationsIn(byte[] content)
    {
        var disk = new SimDisk();
        disk.CreateDirectory("/member");
        disk.Place(File, content);
        return string.Join(',', new StartRecords(disk, "/member", syncs: true).Incarnations().Select(static known => $"{known.Key}={known.Value}"));
    }
}
