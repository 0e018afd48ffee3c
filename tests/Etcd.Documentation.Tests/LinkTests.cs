using System.Text.RegularExpressions;
using Etcd.TestKit;

namespace Etcd.Documentation.Tests;

/// <summary>Goal: every reference to a file or heading of this repository resolves. External links are not fetched.</summary>
public sealed partial class LinkTests
{
    [Fact]
    public void Every_link_and_anchor_resolves()
    {
        string[] broken = [.. MarkdownPage.All.Values.SelectMany(BrokenLinks)];

        Assert.True(broken.Length == 0, string.Join('\n', broken));
    }

    [Fact]
    public void The_index_lists_every_page() => Assert.Equal(
        ["docs/README.md"],
        MarkdownPage.All.Keys
            .Where(path => Path.GetDirectoryName(path) == "docs")
            .Except(MarkdownPage.All["docs/README.md"].Links.Select(link => link.Path)));

    [Fact]
    public void The_navigation_of_the_site_lists_every_page()
    {
        string navigation = File.ReadAllText(Path.Combine(Repository.Root, "docs/toc.yml"));

        Assert.All(
            MarkdownPage.All.Keys.Where(static path => path.StartsWith("docs/", StringComparison.Ordinal)),
            path => Assert.Contains($"href: {path["docs/".Length..]} ", navigation, StringComparison.Ordinal));
    }

    [Fact]
    public void Comments_and_messages_name_existing_pages()
    {
        string[] missing = [..
            from path in MarkdownPage.Paths
            let file = new FileInfo(Path.Combine(Repository.Root, path))
            where file is { Exists: true, Length: < 1 << 20, Extension: "" or ".cs" or ".csproj" or ".sh" or ".yaml" or ".yml" }
            from Match page in PageName().Matches(File.ReadAllText(file.FullName))
            where !MarkdownPage.All.ContainsKey(page.Value)
            select $"{path}: {page.Value}"];

        Assert.True(missing.Length == 0, string.Join('\n', missing));
    }

    [Theory]
    [InlineData("[x](missing.md)")]
    [InlineData("[x](TLS.md)")]
    [InlineData("[x](tls.md#missing)")]
    [InlineData("[x](#missing)")]
    [InlineData("[x](../../README.md)")]
    [InlineData("| a |\n|---|\n| ![x](missing.png) |")]
    [InlineData("<picture>\n<img src=\"missing.png\">\n</picture>")]
    public void A_broken_link_is_reported(string text) => Assert.Single(BrokenLinks(new MarkdownPage("docs/README.md", text)));

    private static IEnumerable<string> BrokenLinks(MarkdownPage page) =>
        from link in page.Links
        where link.Anchor.Length > 0 && MarkdownPage.All.TryGetValue(link.Path, out MarkdownPage? target)
            ? !target.Anchors.Contains(link.Anchor)
            : !MarkdownPage.Paths.Contains(link.Path)
        select $"{page.Name}: {link.Path}#{link.Anchor}";

    [GeneratedRegex(@"(?<![\w/])(docs|tools)/[\w/-]+\.md")]
    private static partial Regex PageName();
}
