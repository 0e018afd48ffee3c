using System.Security.Cryptography;
using System.Text;

namespace Etcd.TestKit;

/// <summary>
/// Remembers which written answers the original has confirmed, by a hash of each, in the file confirmed.sha256 beside them. Its version is pinned, so the
/// quick run need not ask it again, and still fails when something has changed since. Safe for concurrent use.
/// </summary>
/// <param name="folder">The folder with the answers, in the sources.</param>
/// <param name="names">What there is.</param>
/// <param name="textOf">What the original was asked and answered, by name.</param>
internal sealed class GoldenConfirmations(string folder, IEnumerable<string> names, Func<string, string> textOf)
{
    private readonly string _list = Path.Combine(folder, "confirmed.sha256");
    private readonly Lock _writing = new();

    /// <summary>What the original has not confirmed as it is now.</summary>
    public IReadOnlyList<string> Missing()
    {
        HashSet<string> confirmed = File.Exists(_list) ? [.. File.ReadLines(_list)] : [];
        return [.. names.Where(n => !confirmed.Contains(Line(n)))];
    }

    /// <summary>Writes down that the original has just confirmed this. What no longer exists is left out.</summary>
    public void Add(string name)
    {
        lock (_writing)
        {
            HashSet<string> missing = [.. Missing()];
            File.WriteAllLines(_list, names.Where(n => n == name || !missing.Contains(n)).Select(Line));
        }
    }

    private string Line(string name) => $"{Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(textOf(name))))}  {name}";
}
