using System.Text;
using Etcd.Client;
using Etcd.Ctl.Utility.Top;
using Etcd.TestKit;

namespace Etcd.CommandLine.Tests.Top;

/// <summary>Goal: the prefixes that etcdctl top tells are those that weigh most, and together they are the whole.</summary>
public sealed class PrefixTreeTests
{
    private const int Lines = 10;

    [Fact]
    public void Prefix_weight_excludes_its_reported_children()
    {
        var tree = new PrefixTree((byte)'/', Lines);
        Add(tree, "/pods/default/", 20, 10);
        Add(tree, "/pods/system/", 60, 10);
        for (int space = 0; space < 20; space++)
            Add(tree, $"/events/{space}/", 1, 10);
        tree.Add("/leader", Weight.ByBytes(5));

        Assert.Equal(
            ["/pods/system/ 60 600", "/events/ 20 200", "/pods/default/ 20 200", " 1 5"],
            tree.Heaviest().Select(p => $"{p.Prefix} {p.Weight.Count} {p.Weight.Bytes}"));
    }

    [Fact]
    public void Heavy_key_is_reported_separately()
    {
        var tree = new PrefixTree((byte)'/', Lines);
        Add(tree, "config/", 10, 1);
        tree.Add("config/big", Weight.ByBytes(1000));

        Assert.Equal(["config/big 1000", " 10"], tree.Heaviest().Select(p => $"{p.Prefix} {p.Weight.Bytes}"));
    }

    [Fact]
    [Trait("Category", "Random")]
    public void Pruned_prefixes_would_not_have_been_reported() => Seeded.Each(3, seed =>
    {
        var random = new Random(seed);
        EtcdKey[] keys = [.. Enumerable.Range(0, 5000).Select(_ => RandomKey(random)).Distinct().Order()];
        var whole = new PrefixTree((byte)'/', Lines);
        var forgetful = new PrefixTree((byte)'/', Lines);
        foreach ((int i, EtcdKey key) in keys.Index())
        {
            var weight = Weight.ByBytes(key.Length * key.Length);
            whole.Add(key, weight);
            forgetful.Add(key, weight);
            if (i % 7 == 0)
                forgetful.ForgetLight(key);
        }

        IReadOnlyList<PrefixWeight> told = forgetful.Heaviest();
        Assert.Equal(whole.Heaviest(), told);
        Assert.Equal(whole.Total, told.Aggregate(default(Weight), (sum, prefix) => sum + prefix.Weight));
        Assert.All(told.SkipLast(1), prefix => Assert.True(prefix.Weight.Amount >= whole.Total.Amount / Lines));
        Assert.True(told.Count > 1);
    });

    private static void Add(PrefixTree tree, string prefix, int keys, int bytes)
    {
        for (int i = 0; i < keys; i++)
            tree.Add(prefix + i, Weight.ByBytes(bytes));
    }

    // Few prefixes have most keys.
    private static EtcdKey RandomKey(Random random)
    {
        var key = new StringBuilder();
        for (int depth = random.Next(1, 5); depth > 0; depth--)
            key.Append((int)(Math.Pow(random.NextDouble(), 4) * 50)).Append(depth == 1 ? "" : "/");
        return key.ToString();
    }
}
