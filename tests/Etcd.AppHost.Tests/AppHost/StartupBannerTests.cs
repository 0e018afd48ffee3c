using AppHost.Terminal;
using Etcd.Client;
using Etcd.Testing;
using Etcd.TestKit.Processes;

namespace Etcd.AppHost.Tests.AppHost;

/// <summary>The first command that the AppHost prints.</summary>
public sealed class StartupBannerTests
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    // Between double quotes, cmd expands % and !, and PowerShell expands $ and the backtick.
    [Fact]
    public void The_command_for_Windows_means_the_same_in_cmd_and_in_PowerShell() =>
        Assert.Matches("^powershell [- A-Za-z]+ \"[^\"%!$`]+\"$", StartupBanner.PutCommand("http://localhost:2379", isWindows: true));

    [Fact]
    [Needs("sh", "curl")]
    public Task The_command_for_a_POSIX_shell_puts_the_key() => AssertPutsAsync("sh", static url => ["-c", StartupBanner.PutCommand(url, isWindows: false)]);

    [Fact]
    [Trait("Category", "Slow")]
    [Needs("pwsh")]
    public Task The_command_for_Windows_puts_the_key() =>
        AssertPutsAsync("pwsh", static url => ["-NoProfile", "-Command", StartupBanner.PutCommand(url, isWindows: true).Split('"')[1]]);

    private static async Task AssertPutsAsync(string shell, Func<string, string[]> arguments)
    {
        await using EtcdTestServer server = await EtcdTestServer.StartAsync(cancellationToken: Cancel);
        Dictionary<string, string> variables = new() { ["no_proxy"] = "127.0.0.1,localhost", ["POWERSHELL_TELEMETRY_OPTOUT"] = "1" };

        CommandResult result = await CapturedProcess.RunAsync(shell, arguments($"http://127.0.0.1:{server.Port}"), variables, cancellation: Cancel);

        Assert.True(result.ExitCode == 0, result.ToString());
        await using EtcdClient client = server.CreateClient();
        Assert.Equal("darkorange", (await client.Kv.GetAsync("config/common/Shop/Color", cancellationToken: Cancel))?.Value.ToString());
    }
}
