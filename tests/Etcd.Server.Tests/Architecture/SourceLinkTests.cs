using System.Xml.Linq;
using Etcd.TestKit;

namespace Etcd.Server.Tests.Architecture;

/// <summary>A file that several product projects compile must be in Shared, so that nobody changes it for just one of them.</summary>
public sealed class SourceLinkTests
{
    [Fact]
    public void Product_projects_link_source_files_only_from_Shared()
    {
        string[] projects = [.. ProjectsIn(Repository.Root), .. ProjectsIn(Path.Combine(Repository.Root, "packages"))];

        Assert.NotEmpty(projects);
        Assert.Empty(
            from project in projects
            from include in XDocument.Load(project).Descendants("Compile").Attributes("Include")
            from path in include.Value.Replace('\\', '/').Split(';')
            where path.StartsWith("../", StringComparison.Ordinal) && !path.Contains("../Shared/", StringComparison.Ordinal)
            select $"{Path.GetFileName(project)} links {path}");
    }

    private static IEnumerable<string> ProjectsIn(string parent) =>
        Directory.EnumerateDirectories(parent).SelectMany(static folder => Directory.EnumerateFiles(folder, "*.csproj"));
}
