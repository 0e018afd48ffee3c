using Etcd.Ctl;
using Etcd.TestKit.Members;
using Etcd.TestKit.Processes;

namespace Etcd.CommandLine.Tests;

/// <summary>A member in this process, and etcdctl's command lines that ask it.</summary>
internal sealed class CtlTestMember : IAsyncDisposable
{
    private readonly InProcessMember _member;

    private CtlTestMember(InProcessMember member) => _member = member;

    /// <summary>Its address as users write it.</summary>
    public string Endpoint => new Uri(_member.Url).Authority;

    /// <summary>Starts one.</summary>
    public static async Task<CtlTestMember> StartAsync() => new(await InProcessMember.StartAsync());

    /// <summary>Runs a command, with timeouts that a busy machine meets.</summary>
    public Task<CommandResult> RunAsync(string[] arguments, string input = "") =>
        Ctl.RunAsync(new EtcdctlCommand(), ["--endpoints", Endpoint, "--command-timeout=1m", "--dial-timeout=1m", .. arguments], input);

    /// <summary>Runs a command that is to succeed, and returns its stdout.</summary>
    public async Task<string> AskAsync(params string[] arguments)
    {
        CommandResult result = await RunAsync(arguments);
        Assert.True(result.ExitCode == 0, $"etcdctl {string.Join(' ', arguments)} ended with {result.ExitCode}: {result.Stderr}");
        return result.Stdout;
    }

    public ValueTask DisposeAsync() => _member.DisposeAsync();
}
