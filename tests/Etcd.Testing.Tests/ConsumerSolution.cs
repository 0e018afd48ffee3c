using System.Globalization;
using System.Text.RegularExpressions;
using System.Xml.Linq;
using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.Testing.Tests;

/// <summary>Writes the solution in Consumer/Solution to a folder, and fills in its placeholders, such as <c>{version:xunit.v3.mtp-off}</c>.</summary>
internal sealed partial class ConsumerSolution
{
    private static readonly XDocument Versions = XDocument.Load(Path.Combine(Repository.Root, "Directory.Packages.props"));
    private static readonly string? Aspire17 = Environment.GetEnvironmentVariable("ETCD_ASPIRE_VERSION");

    private readonly int _port = FreePorts.TakeRow(2);

    /// <param name="folder">Where to write it.</param>
    /// <param name="reference">Returns the MSBuild item that references one of our projects, given its folder in the repository.</param>
    public ConsumerSolution(string folder, Func<string, string> reference) => WriteTo(folder, reference);

    /// <summary>Writes it again with the same ports, as a second checkout has them.</summary>
    public void WriteTo(string folder, Func<string, string> reference)
    {
        Write("Solution", folder, reference);
        if (Aspire17 is not null)
            Write("Aspire17", folder, reference);
    }

    private void Write(string name, string folder, Func<string, string> reference)
    {
        string templates = Path.Combine(AppContext.BaseDirectory, "Consumer", name);
        foreach (string template in Directory.EnumerateFiles(templates, "*.txt", SearchOption.AllDirectories))
        {
            string file = Path.Combine(folder, Path.ChangeExtension(Path.GetRelativePath(templates, template), null));
            Directory.CreateDirectory(Path.GetDirectoryName(file)!);
            File.WriteAllText(file, Placeholder.Replace(File.ReadAllText(template), match => (match.Groups[1].Value, match.Groups[2].Value) switch
            {
                ("reference", var project) => reference(project),
                ("version", var package) => VersionOf(package),
                ("port", var offset) => $"{_port + int.Parse(offset, CultureInfo.InvariantCulture)}",
                (_, var text) => ReadmeBlockWith(text),
            }));
        }
    }

    public Uri Api => new($"http://localhost:{_port}");

    public Uri Browser => new($"http://localhost:{_port + 1}");

    [GeneratedRegex("{(reference|version|port|readme):([^}]+)}")]
    private static partial Regex Placeholder { get; }

    /// <summary>The code block of a page that contains a text.</summary>
    public static string ReadmeBlockWith(string text, string page = "docs/apphost.md") =>
        File.ReadAllText(Path.Combine(Repository.Root, page)).Split("```")
            .Where((part, i) => i % 2 == 1 && part.Contains(text, StringComparison.Ordinal)).Single().Split('\n', 2)[1];

    public static string VersionOf(string package)
    {
        if (Aspire17 is not null && package.StartsWith("Aspire.", StringComparison.Ordinal))
            return Aspire17;

        string version = Versions.Descendants("PackageVersion").Single(e => e.Attribute("Include")?.Value == package).Attribute("Version")!.Value;
        return version.StartsWith('$') ? Versions.Descendants(version[2..^1]).Single().Value : version;
    }
}
