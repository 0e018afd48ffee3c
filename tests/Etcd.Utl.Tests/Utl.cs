using System.Text;
using Etcd.CommandLine;
using Etcd.CommandLine.Output;
using Etcd.TestKit.Processes;

namespace Etcd.Utl.Tests;

/// <summary>Runs etcdutl's command lines inside of the test.</summary>
internal static class Utl
{
    public static async Task<CommandResult> RunAsync(params IReadOnlyList<string> arguments)
    {
        using var stdout = new MemoryStream();
        using var stderr = new MemoryStream();
        var terminal = new Terminal(new(Stream.Null), new ByteOutput(stdout), new ByteOutput(stderr), new Dictionary<string, string>());
        int exitCode = await new UtlCommand().RunAsync(arguments, terminal, TestContext.Current.CancellationToken);
        return new CommandResult(exitCode, Encoding.UTF8.GetString(stdout.ToArray()), Encoding.UTF8.GetString(stderr.ToArray()));
    }

    /// <summary>Runs a command that must succeed.</summary>
    /// <returns>Its stdout.</returns>
    public static async Task<string> SucceedAsync(params IReadOnlyList<string> arguments)
    {
        CommandResult result = await RunAsync(arguments);
        Assert.True(result.ExitCode == 0, result.ToString());
        return result.Stdout;
    }

    /// <summary>Runs a command that must fail.</summary>
    public static async Task FailAsync(int exitCode, string reason, params IReadOnlyList<string> arguments)
    {
        CommandResult result = await RunAsync(arguments);
        Assert.True(result.ExitCode == exitCode && result.Output.Contains(reason, StringComparison.Ordinal), result.ToString());
    }
}
