using System.Globalization;
using System.Security.Cryptography;
using System.Text;

namespace Etcd.Client.Hosting;

/// <summary>The partitions of a group.</summary>
/// <param name="Id">Equal for equal sets; see <see cref="PartitionKeys"/>.</param>
/// <param name="Names">The names, by index.</param>
/// <param name="IsNamed">Whether the names are not just the indexes.</param>
internal sealed record PartitionSet(string Id, string[] Names, bool IsNamed)
{
    // A member key lists all names, and must fit into a request.
    private const int NameBytesMax = 128;

    public static PartitionSet Numbered(int count)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(count);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(count, PartitionKeys.PartitionsMax);
        return new(Text(count), [.. Enumerable.Range(0, count).Select(Text)], IsNamed: false);

        static string Text(int number) => number.ToString(CultureInfo.InvariantCulture);
    }

    public static PartitionSet Named(IEnumerable<string> partitions)
    {
        ArgumentNullException.ThrowIfNull(partitions);
        string[] names = [.. partitions.Order(StringComparer.Ordinal)];
        if (names.Length is 0 or > PartitionKeys.PartitionsMax)
            throw new ArgumentException($"A group needs 1 to {PartitionKeys.PartitionsMax} partitions, not {names.Length}.", nameof(partitions));
        if (names.Any(static name => string.IsNullOrEmpty(name) || Encoding.UTF8.GetByteCount(name) > NameBytesMax))
            throw new ArgumentException($"A partition's name needs 1 to {NameBytesMax} bytes.", nameof(partitions));
        if (names.Where((name, index) => index > 0 && name == names[index - 1]).FirstOrDefault() is { } twice)
            throw new ArgumentException($"The partition '{twice}' is listed twice.", nameof(partitions));
        byte[] hash = SHA256.HashData(Encoding.UTF8.GetBytes(string.Join('/', names.Select(WorkNames.Escape))));
        return new($"named-{Convert.ToHexStringLower(hash.AsSpan(0, 8))}", names, IsNamed: true);
    }
}
