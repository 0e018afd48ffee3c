using Etcd.TestKit.Processes;

namespace Etcd.Executable.Tests;

/// <summary>Goal: a test that forgets to declare an external program fails on every machine, not only where the program is missing.</summary>
public sealed class ExternalProgramTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("sh", "sh")]
    [InlineData("/bin/sh", "/bin/sh")]
    [InlineData("etcdctl", "etcd")]
    [InlineData("no-such-program", "no-such-program")]
    public Task An_undeclared_program_is_refused(string program, string need) =>
        AssertRefusedAsync(need, () => CapturedProcess.RunAsync(program, [], cancellation: Token));

    [Fact]
    [Needs("sh")]
    public async Task A_declaration_covers_only_the_programs_that_it_names()
    {
        Assert.Equal(7, (await CapturedProcess.RunAsync("sh", ["-c", "exit 7"], cancellation: Token)).ExitCode);
        await AssertRefusedAsync("etcd", () => ServerProcess.StartAsync(ServerProgram.Real, [], Token));
    }

    private static async Task AssertRefusedAsync(string need, Func<Task> start)
    {
        InvalidOperationException refusal = await Assert.ThrowsAsync<InvalidOperationException>(start);
        Assert.Contains($"[Needs(\"{need}\")]", refusal.Message, StringComparison.Ordinal);
    }
}
