using Etcd.Client;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Members;
using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests.Etcdctl;

/// <summary>Goal: this project's <c>etcdctl lock</c> and <c>elect</c> fail when their key is lost.</summary>
public sealed class EtcdctlKeyLossTests : CoordinationSuite, IAsyncLifetime
{
    private InProcessMember _member = null!;

    protected override string Url => _member.Url;

    public async ValueTask InitializeAsync() => _member = Keep(await InProcessMember.StartAsync());

    [Theory]
    [InlineData("lock job")]
    [InlineData("elect job me")]
    public async Task A_holder_fails_when_its_key_is_deleted(string command) => await RequireFailureAsync(await EvictAsync(command.Split(' ')));

    [Theory]
    [Needs("sh")]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Etcdctl_lock_fails_if_its_command_outlives_the_lock(bool awaitsWarning)
    {
        CapturedProcess ctl = await EvictAsync("lock", "job", "--", "sh", "-c", "echo $ETCD_LOCK_KEY; read line; exit 0");
        if (awaitsWarning)
            await ctl.WaitForLineAsync("the lock is lost", Token);

        ctl.EndInput();

        await RequireFailureAsync(ctl);
    }

    private static async Task RequireFailureAsync(CapturedProcess ctl)
    {
        CommandResult result = await ctl.WaitForExitAsync(Token);
        Assert.Equal(1, result.ExitCode);
        Assert.Contains("the key was deleted or replaced", result.Stderr, StringComparison.Ordinal);
    }

    private async Task<CapturedProcess> EvictAsync(params string[] command)
    {
        CapturedProcess ctl = Keep(CtlProgram.Own.StartReading(["--endpoints", Url, .. command]));
        await ctl.WaitForLineAsync("job/", Token);
        await Client.Kv.DeleteAsync(EtcdRange.Prefix("job/"), cancellationToken: Token);
        return ctl;
    }
}
