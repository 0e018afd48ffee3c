using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Ctl;
using Etcd.TestKit;
using Etcd.TestKit.Processes;

namespace Etcd.CommandLine.Tests;

/// <summary>Runs command lines in this process.</summary>
internal static class Ctl
{
    /// <summary>The program in its own output folder, which has all its libraries.</summary>
    public static string Program { get; } = Path.Combine(Repository.OutputOf("packages/Etcd.Ctl"), "etcdctl");

    /// <summary>Runs etcdctl.</summary>
    public static Task<CommandResult> RunAsync(params string[] arguments) => RunAsync(new EtcdctlCommand(), arguments);

    /// <summary>Runs a program.</summary>
    /// <param name="program">The program.</param>
    /// <param name="arguments">Its arguments.</param>
    /// <param name="input">Its stdin.</param>
    /// <param name="variables">Its environment variables.</param>
    public static async Task<CommandResult> RunAsync(
        ProgramCommand program, IReadOnlyList<string> arguments, string input = "", IReadOnlyDictionary<string, string>? variables = null)
    {
        using var output = new MemoryStream();
        using var error = new MemoryStream();
        using var stdin = new MemoryStream(RawText.Encode(input));
        var terminal = new Terminal(new(stdin), new ByteOutput(output), new ByteOutput(error), variables ?? new Dictionary<string, string>());
        int exitCode = await program.RunAsync(arguments, terminal, TestContext.Current.CancellationToken);
        return new CommandResult(exitCode, RawText.Decode(output.ToArray()), RawText.Decode(error.ToArray()));
    }
}
