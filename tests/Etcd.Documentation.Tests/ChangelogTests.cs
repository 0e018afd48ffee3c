using System.Text.RegularExpressions;
using System.Xml.Linq;
using Etcd.TestKit;

namespace Etcd.Documentation.Tests;

/// <summary>Goal: the changelog and package validation (tools/compatibility) agree on the APIs that the newest release breaks.</summary>
public sealed partial class ChangelogTests
{
    private static readonly string Newest = File.ReadAllText(Path.Combine(Repository.Root, "CHANGELOG.md")).Split("\n## ")[1];

    // Such as "M:Etcd.Client.EtcdLocks.AcquirePlaceAsync(System.String)" or "T:Etcd.Client.EtcdKvBase".
    private static readonly string[] Suppressed =
    [
        .. from file in Directory.EnumerateFiles(Path.Combine(Repository.Root, "tools/compatibility"), "*.xml", SearchOption.AllDirectories)
           from target in XDocument.Load(file).Descendants("Target")
           select Accessor().Replace(target.Value[2..].Split('(', '`')[0], ""),
    ];

    [Fact]
    public void The_changelog_names_each_suppressed_break() => Assert.All(Suppressed, static api =>
    {
        int dot = api.LastIndexOf('.');
        bool isNamed = Regex.IsMatch(Newest, $"[`.]{api[(dot + 1)..]}`") || Newest.Contains($"namespace `{api[..dot]}`", StringComparison.Ordinal);
        Assert.True(isNamed, $"The changelog does not name {api}.");
    });

    [Fact]
    public void Each_api_that_the_changelog_removes_is_suppressed()
    {
        // An entry's first sentence says what is gone, and the rest what replaces it.
        IEnumerable<string> removed =
            from section in Newest.Split("\n### ")
            where section.StartsWith("Removed", StringComparison.Ordinal)
            from entry in section.Split("\n- ")
            from Match name in ApiName().Matches(SentenceEnd().Split(entry)[0])
            select name.Groups[1].Value;

        Assert.All(removed, static name => Assert.Contains(Suppressed, api => api.Contains(name, StringComparison.Ordinal)));
    }

    [GeneratedRegex(@"\b[gs]et_|\.#ctor")]
    private static partial Regex Accessor();

    [GeneratedRegex(@"`([A-Z][a-z][\w.]+)`")]
    private static partial Regex ApiName();

    [GeneratedRegex(@"[.:]\s")]
    private static partial Regex SentenceEnd();
}
