using System.Text.RegularExpressions;
using Etcd.TestKit;

namespace Etcd.Cluster.Tests.Diagnosis;

/// <summary>Goal: each finding is documented and has a test, and its advice links to pages that exist. Method: reading the sources.</summary>
public sealed class FindingCodeTests
{
    private static readonly string Rules = Sources("Shared/Diagnosis/Rules");

    [Fact]
    public void The_rules_the_manual_and_the_tests_have_the_same_codes()
    {
        string[] codes = Captures(Rules, """(?:Finding\.Error|Finding\.Warning|new Finding|return new)\(\s*"([a-z-]+)",""");

        Assert.Equal(codes, Captures(Page("docs/reference/findings.md"), @"(?m)^\| (?:`([a-z-]+)`(?:, )?)+ \|"));
        Assert.Equal(codes, Captures(
            Sources("tests/Etcd.Cluster.Tests/Diagnosis") + Sources("tests/Etcd.Cluster.Tests/DisasterRecovery"),
            """(?:UntilAsync\(|\.Summary\(|ReviewAsync\(cluster, (?:\[.. rest, )?)(?:"([a-z-]+)"(?:, )?)+]?\)"""));
    }

    [Fact]
    public void The_advice_names_pages_and_sections_that_exist()
    {
        string[] links = Captures(Rules, @"(docs/[\w/-]+\.md(?:#[\w-]+)?)");

        Assert.NotEmpty(links);
        Assert.All(links.Select(static link => link.Split('#')), static link => Assert.Matches(
            link is [_, var anchor] ? $"(?im)^#+ {anchor.Replace("-", "[ -]", StringComparison.Ordinal)}\r?$" : "^# ", Page(link[0])));
    }

    private static string Page(string path) => File.ReadAllText(Path.Combine(Repository.Root, path));

    private static string Sources(string folder) => string.Concat(Directory.GetFiles(Path.Combine(Repository.Root, folder), "*.cs").Select(File.ReadAllText));

    private static string[] Captures(string text, string pattern) =>
        [.. Regex.Matches(text, pattern).SelectMany(static m => m.Groups[1].Captures).Select(static c => c.Value).Distinct().Order(StringComparer.Ordinal)];
}
