using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.Server.Tests.Architecture;

/// <summary>Git for Windows checks text out with CRLF by default, which would change raw string literals and golden files.</summary>
public sealed class CheckoutTests
{
    [Fact]
    [Needs("git")]
    public async Task A_checkout_with_autocrlf_keeps_line_feeds()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        using var folder = new TempFolder();
        File.Copy(Path.Combine(Repository.Root, ".gitattributes"), folder.File(".gitattributes"));
        await File.WriteAllTextAsync(folder.File("Help.cs"), "a\nb\n", cancel);
        foreach (string command in new[] { "init", "add .", "-c core.autocrlf=true checkout-index --all --prefix=out-" })
        {
            CommandResult result = await CapturedProcess.RunAsync("git", ["-C", folder.Path, .. command.Split(' ')], cancellation: cancel);
            Assert.True(result.ExitCode == 0, result.ToString());
        }

        Assert.Equal("a\nb\n", await File.ReadAllTextAsync(folder.File("out-Help.cs"), cancel));
    }
}
