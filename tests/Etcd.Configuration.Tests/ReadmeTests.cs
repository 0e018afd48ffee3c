using Etcd.TestKit;

namespace Etcd.Configuration.Tests;

/// <summary>Goal: the samples of settings compile. Method: each code block is also in Examples.cs, apart from the indentation.</summary>
public sealed class ReadmeTests
{
    // Projects is what Aspire generates in an AppHost.
    [Theory]
    [InlineData("README.md", 3)]
    [InlineData("Etcd.Configuration/README.md", 1)]
    [InlineData("Etcd.Configuration.Hosting/README.md", 1)]
    [InlineData("docs/settings.md", 2)]
    [InlineData("docs/reference/settings.md", 4)]
    public void Every_code_block_is_an_example_that_compiles(string readme, int least) =>
        ReadmeExamples.AssertCompiled(readme, "tests/Etcd.Configuration.Tests/Examples.cs", least, ignore: "Projects.");
}
