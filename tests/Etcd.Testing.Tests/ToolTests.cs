using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.Testing.Tests;

/// <summary>
/// Goal: <c>dotnet tool install</c> gives programs that work. Method: both tools are packed, installed from that folder alone, and used on a member. That
/// takes minutes: <c>dotnet test tests/Etcd.Testing.Tests -p:RunSettingsFilePath= --filter ToolTests</c>.
/// </summary>
public sealed class ToolTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    [Trait("Category", "Slow")]
    public async Task Both_tools_are_installed_from_their_packages_and_work()
    {
        using var consumer = new Consumer();
        foreach (string project in (string[])["packages/Etcd.Ctl", "packages/Etcd.Utl"])
        {
            await Consumer.RunAsync(
                Repository.Root, "pack", project, "-c", "Release", "-v", "q", "-o", Path.Combine(consumer.Folder, "packages"),
                "--artifacts-path", Path.Combine(consumer.Folder, "artifacts"));
        }

        string folder = Directory.CreateDirectory(Path.Combine(consumer.Folder, "empty")).FullName;
        await File.WriteAllTextAsync(Path.Combine(folder, "nuget.config"), """
            <configuration>
              <config><add key="globalPackagesFolder" value="../cache" /></config>
              <packageSources><clear /><add key="packed" value="../packages" /></packageSources>
            </configuration>
            """, Token);
        foreach (string package in (string[])["Etcd.Ctl", "Etcd.Utl"])
            await Consumer.RunAsync(folder, "tool", "install", package, "--tool-path", "tools");

        string[] notices = Directory.GetFiles(Path.Combine(folder, "tools"), ThirdPartyNotices.FileName, SearchOption.AllDirectories);
        Assert.Equal(2, notices.Length);
        Assert.All(notices, file => Assert.Contains(
            "Permission is hereby granted", new ThirdPartyNotices(File.ReadAllText(file)).Of("YamlDotNet"), StringComparison.Ordinal));

        await using EtcdTestServer server = await EtcdTestServer.StartAsync(cancellationToken: Token);
        string[] access = ["--endpoints", server.Url];
        Assert.Equal("OK\n", await UseAsync("etcdctl", [.. access, "put", "greeting", "hello"]));
        await UseAsync("etcdctl", [.. access, "snapshot", "save", "backup.db"]);
        Assert.Contains("\"revision\":2,\"totalKey\":1,", await UseAsync("etcdutl", "snapshot", "status", "backup.db", "-w", "json"), StringComparison.Ordinal);

        async Task<string> UseAsync(string tool, params string[] arguments)
        {
            CommandResult result = await CapturedProcess.RunAsync(Path.Combine(folder, "tools", tool), arguments, folder: folder, cancellation: Token);
            Assert.True(result.ExitCode == 0, result.ToString());
            return result.Stdout.ReplaceLineEndings("\n");
        }
    }
}
