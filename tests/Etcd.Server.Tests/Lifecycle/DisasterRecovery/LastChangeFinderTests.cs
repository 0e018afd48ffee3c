using Etcd.Server.Lifecycle.DisasterRecovery;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Google.Protobuf;

namespace Etcd.Server.Tests.Lifecycle.DisasterRecovery;

/// <summary>Goal: no change follows the index that is found. Method: entry records as "index:command field", where 0 is an empty entry.</summary>
public sealed class LastChangeFinderTests
{
    [Theory]
    [InlineData("1:0 2:4 3:0 4:1301", 2)]
    [InlineData("1:4 2:1101 3:1012", 2)]
    // A recovery revokes all leases, and compacts the history.
    [InlineData("1:6 2:8 3:9 4:7", 1)]
    // The entries before the first record are unknown.
    [InlineData("50:0 51:1301", 49)]
    [InlineData("50:4 51:4 40:0", 39)]
    // A new leader has replaced two puts.
    [InlineData("1:4 2:0 3:4 4:4 3:0", 1)]
    public void The_last_change_of_keys_or_users_is_found(string records, ulong last)
    {
        var finder = new LastChangeFinder();

        foreach (int[] record in records.Split(' ').Select(static r => Array.ConvertAll(r.Split(':'), int.Parse)))
            finder.Observe(new Entry(new Term(1), new LogIndex((ulong)record[0]), EntryType.Normal, record[1] == 0 ? [] : CommandWith(record[1])));

        Assert.Equal(new LogIndex(last), finder.Last);
    }

    private static byte[] CommandWith(int field)
    {
        using var command = new MemoryStream();
        using var output = new CodedOutputStream(command);
        output.WriteTag(field, WireFormat.WireType.LengthDelimited);
        output.WriteLength(0);
        output.Flush();
        return command.ToArray();
    }
}
