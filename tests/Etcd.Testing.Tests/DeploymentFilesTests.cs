using System.Xml.Linq;
using Etcd.TestKit;

namespace Etcd.Testing.Tests;

/// <summary>Goal: what deploy/ must repeat from the rest of the repository stays current. The scripts in deploy/tests run those files.</summary>
public sealed class DeploymentFilesTests
{
    // Helm reads no file outside a chart, and Git on Windows does not create symbolic links by default.
    [Fact]
    public void The_chart_has_a_current_copy_of_the_alerts() =>
        Assert.Equal(Read("docs/monitoring/etcd-alerts.yml"), Read("deploy/chart/files/etcd-alerts.yml"));

    [Theory]
    [InlineData("deploy/chart/Chart.yaml", "appVersion: ")]
    [InlineData("deploy/compose.yaml", "etcd-dotnet:")]
    [InlineData("deploy/Dockerfile", "etcd-dotnet:")]
    [InlineData("docs/deploy.md", "etcd-dotnet:")]
    [InlineData("docs/kubernetes.md", "etcd-dotnet:")]
    [InlineData("deploy/compose.yaml", "etcd-dotnet-browser:")]
    [InlineData("deploy/browser.Dockerfile", "etcd-dotnet-browser:")]
    [InlineData("docs/deploy.md", "etcd-dotnet-browser:")]
    [InlineData("deploy/Dockerfile", "image.version=\"")]
    [InlineData("deploy/browser.Dockerfile", "image.version=\"")]
    public void The_image_tag_is_the_current_version(string file, string prefix)
    {
        string version = XDocument.Parse(Read("Directory.Build.props")).Descendants("Version").Single().Value;

        Assert.Contains(prefix + version, Read(file), StringComparison.Ordinal);
    }

    private static string Read(string file) => File.ReadAllText(Path.Combine(Repository.Root, file));
}
