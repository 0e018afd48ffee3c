using System.Text.Json.Nodes;
using System.Xml.Linq;
using Etcd.TestKit;

namespace Etcd.Browser.Tests;

/// <summary>Goal: the browser does not fall back to the lowest versions that the libraries declare.</summary>
public sealed class DependencyTests
{
    [Fact]
    public void The_browser_ships_the_tested_versions_of_the_libraries_dependencies()
    {
        string[] lowered = [.. XDocument.Load(Path.Combine(Repository.Root, "Libraries.props")).Descendants("PackageVersion")
            .Attributes("Update").SelectMany(ids => ids.Value.Split(';'))];
        HashSet<string> shipped = Restored("packages/Etcd.Browser");

        Assert.NotEmpty(shipped);
        Assert.Subset(Restored("tests/Etcd.Browser.Tests"), shipped);

        HashSet<string> Restored(string project) =>
            [.. JsonNode.Parse(File.ReadAllText(Path.Combine(Repository.Root, project, "obj/project.assets.json")))!["libraries"]!.AsObject()
                .Select(library => library.Key).Where(library => lowered.Contains(library.Split('/')[0]))];
    }
}
