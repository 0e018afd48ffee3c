using System.Text.RegularExpressions;
using Etcd.TestKit;
using Markdig;
using Markdig.Extensions.AutoIdentifiers;
using Markdig.Renderers.Html;
using Markdig.Syntax;
using Markdig.Syntax.Inlines;

namespace Etcd.Documentation.Tests;

/// <summary>The links, anchors and shell commands of a page, as GitHub renders it.</summary>
internal sealed partial class MarkdownPage(string name, string text)
{
    private static readonly MarkdownPipeline Pipeline =
        new MarkdownPipelineBuilder().UsePipeTables().UseAutoIdentifiers(AutoIdentifierOptions.GitHub).Build();

    private readonly MarkdownDocument _document = Markdown.Parse(text, Pipeline);

    /// <summary>The repository's files and directories, relative to its root. Case-sensitive on every system, like links on GitHub.</summary>
    public static IReadOnlySet<string> Paths { get; } = Walk(new DirectoryInfo(Repository.Root), "").ToHashSet();

    public static IReadOnlyDictionary<string, MarkdownPage> All { get; } = Paths
        .Where(path => Path.GetExtension(path) == ".md")
        .ToDictionary(path => path, path => new MarkdownPage(path, File.ReadAllText(Path.Combine(Repository.Root, path))));

    public string Name => name;

    public IEnumerable<string?> Anchors => _document.Descendants<HeadingBlock>().Select(heading => heading.GetAttributes().Id);

    /// <summary>Links and images that point into the repository, resolved against its root. The site's build checks its own includes.</summary>
    public IEnumerable<(string Path, string Anchor)> Links =>
        from url in _document.Descendants<LinkInline>().Select(link => link.Url).Concat(HtmlUrls)
        let target = new Uri(new Uri($"https://repository.invalid/root/{name}"), url)
        where target.Host == "repository.invalid" && !target.LocalPath.StartsWith("/root/artifacts/site/", StringComparison.Ordinal)
        select (target.LocalPath.Replace("/root/", "", StringComparison.Ordinal).TrimEnd('/'), target.Fragment.TrimStart('#'));

    /// <summary>The commands in code blocks. In a block that also shows output, they are the lines with a prompt.</summary>
    public IEnumerable<string> BlockCommands =>
        from block in _document.Descendants<CodeBlock>()
        where block is not FencedCodeBlock { Info: not ("" or "sh" or "bash" or "shell" or "console") }
        let lines = block.Lines.ToString().Replace("\\\n", " ", StringComparison.Ordinal).Split('\n', StringSplitOptions.TrimEntries)
        from line in lines.Any(HasPrompt) ? lines.Where(HasPrompt).Select(prompted => prompted[2..]) : lines
        where line.Length > 0
        select line;

    /// <summary>Each code block, with the source text of the paragraph before it. PowerShell's forms repeat other blocks.</summary>
    public IEnumerable<(string Paragraph, string Code)> Steps =>
        from pair in _document.Zip(_document.Skip(1))
        where pair.Second is CodeBlock and not FencedCodeBlock { Info: "powershell" }
        select (text.Substring(pair.First.Span.Start, pair.First.Span.Length), ((CodeBlock)pair.Second).Lines.ToString().Trim());

    public IEnumerable<string> CodeSpans => _document.Descendants<CodeInline>().Select(span => span.Content);

    private IEnumerable<string> HtmlUrls => _document.Descendants<HtmlBlock>()
        .SelectMany(block => HtmlUrl().Matches(block.Lines.ToString()))
        .Select(match => match.Groups[1].Value);

    private static bool HasPrompt(string line) => line.StartsWith("$ ", StringComparison.Ordinal);

    private static IEnumerable<string> Walk(DirectoryInfo directory, string prefix) =>
        from entry in directory.EnumerateFileSystemInfos()
        where entry.Name is ".ci" or ".github" or not (['.', ..] or "bin" or "obj" or "artifacts" or "node_modules" or "TestResults")
        let children = entry is DirectoryInfo child ? Walk(child, $"{prefix}{child.Name}/") : []
        from path in children.Prepend(prefix + entry.Name)
        select path;

    [GeneratedRegex("(?:href|src|srcset)=\"([^\"]+)\"")]
    private static partial Regex HtmlUrl();
}
