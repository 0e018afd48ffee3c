using Etcd.TestKit.Processes;

namespace Etcd.Interop.Tests.Users;

/// <summary>
/// Goal: users, roles and the switch go both ways between this server and the real etcd, and are there after a crash. Method: etcdctl sets
/// them up and saves a snapshot as root; the other kind's tool restores it; a member of that kind must let the same in and refuse the same.
/// </summary>
[Needs("etcd")]
public sealed class UserSnapshotTests : IDisposable
{
    /// <summary>The least work that bcrypt has: each command of a user costs it.</summary>
    private const string CheapPasswords = "--bcrypt-cost=4";

    private readonly DirectoryInfo _folder = Directory.CreateTempSubdirectory("etcd-users-");

    private static CancellationToken Token => TestContext.Current.CancellationToken;

    private string File => Path.Combine(_folder.FullName, "snapshot.db");

    public void Dispose() => _folder.Delete(recursive: true);

    [Fact]
    public async Task Our_auth_state_is_restored_by_etcdutl_and_enforced_by_etcd()
    {
        await using (ServerProcess ours = await ServerProcess.StartAsync(ServerProgram.Ours, [CheapPasswords, "--claimed-version", "3.5"], Token))
        {
            await AuthScenario.WriteAsync(ours.Endpoint);
            await AuthScenario.RequireAsync(ours.Endpoint);
            Assert.Contains("etcdserver: permission denied", await AuthScenario.FailsAsync(ours.Endpoint, $"--user alice:pw snapshot save {File}"), StringComparison.Ordinal);
            await AuthScenario.OkAsync(ours.Endpoint, $"--user root:toor snapshot save {File}");
        }

        await using var real = ServerProcess.Create(ServerProgram.Real, "--unsafe-no-fsync", CheapPasswords);
        await RunAsync(RealEtcd.Util, "snapshot", "restore", File, "--data-dir", real.DataFolder);
        await real.StartAsync(Token);
        await AuthScenario.RequireAsync(real.Endpoint);
        await AuthScenario.OkAsync(real.Endpoint, "--user root:toor auth disable");
    }

    [Fact]
    public async Task Etcd_auth_state_is_restored_and_enforced_even_after_a_kill()
    {
        await using (ServerProcess real = await ServerProcess.StartAsync(ServerProgram.Real, [CheapPasswords], Token))
        {
            await AuthScenario.WriteAsync(real.Endpoint);
            await AuthScenario.OkAsync(real.Endpoint, $"--user root:toor snapshot save {File}");
        }

        await using var ours = ServerProcess.Create(ServerProgram.Ours, "--unsafe-no-fsync", CheapPasswords);
        await RunAsync(ServerProgram.Ours.Executable, "snapshot", "restore", File, "--data-dir", ours.DataFolder);
        await ours.StartAsync(Token);
        await AuthScenario.RequireAsync(ours.Endpoint);
        await AuthScenario.OkAsync(ours.Endpoint, "--user root:toor user add late:pw");
        await ours.KillAsync(Token);
        await ours.StartAsync(Token);
        Assert.Equal("alice\ncertified\nlate\nroot\n", await AuthScenario.OkAsync(ours.Endpoint, "--user root:toor user list"));
        await AuthScenario.OkAsync(ours.Endpoint, "--user root:toor user delete late");
        await AuthScenario.RequireAsync(ours.Endpoint);
    }

    [Fact]
    public async Task Auth_state_survives_kills_with_frequent_checkpoints()
    {
        await using var ours = ServerProcess.Create(ServerProgram.Ours, "--unsafe-no-fsync", CheapPasswords, "--snapshot-count", "5");
        await ours.StartAsync(Token);
        await AuthScenario.WriteAsync(ours.Endpoint);
        for (int i = 0; i < 2; i++)
        {
            await ours.KillAsync(Token);
            await ours.StartAsync(Token);
            await AuthScenario.RequireAsync(ours.Endpoint);
        }
    }

    private static async Task RunAsync(string program, params string[] arguments)
    {
        CommandResult result = await CapturedProcess.RunAsync(program, arguments, cancellation: Token);
        Assert.True(result.ExitCode == 0, result.ToString());
    }
}
