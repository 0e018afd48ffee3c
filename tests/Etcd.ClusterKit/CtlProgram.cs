using System.Text;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Ctl;
using Etcd.TestKit;
using Etcd.TestKit.Processes;
using Etcd.Utl;

namespace Etcd.ClusterKit;

/// <summary>The etcdctl and etcdutl that carry out the lines of a transcript.</summary>
internal abstract class CtlProgram
{
    /// <summary>Timeouts for a busy machine. etcdctl refuses a setting that is given both here and as a flag.</summary>
    public static IReadOnlyDictionary<string, string> Patient { get; } = new Dictionary<string, string>
    {
        ["ETCDCTL_DIAL_TIMEOUT"] = "50s",
        ["ETCDCTL_COMMAND_TIMEOUT"] = "50s",
    };

    /// <summary>Those of etcd 3.5.16.</summary>
    public static CtlProgram Original { get; } = new OriginalProgram();

    /// <summary>This project's.</summary>
    public static CtlProgram Own { get; } = new OwnProgram();

    /// <summary>The file of etcdctl.</summary>
    public abstract string Executable { get; }

    /// <summary>Runs a command of etcdctl to its end.</summary>
    /// <param name="words">All its arguments.</param>
    /// <param name="input">Its stdin.</param>
    /// <param name="cancellation">Ends it.</param>
    /// <param name="variables">Environment variables for it.</param>
    public virtual Task<CommandResult> RunAsync(
        IReadOnlyList<string> words, string input, CancellationToken cancellation, IReadOnlyDictionary<string, string>? variables = null) =>
        CapturedProcess.RunAsync(Executable, words, With(variables), input, cancellation: cancellation);

    /// <summary>Starts a command of etcdctl that keeps reading from stdin.</summary>
    /// <param name="words">All its arguments.</param>
    /// <param name="variables">Environment variables for it.</param>
    public CapturedProcess StartReading(IReadOnlyList<string> words, IReadOnlyDictionary<string, string>? variables = null) =>
        CapturedProcess.Start(Executable, words, With(variables), keepsInput: true);

    /// <summary>Runs a command of etcdutl to its end.</summary>
    public abstract Task<CommandResult> RunUtlAsync(IReadOnlyList<string> words, CancellationToken cancellation);

    private static Dictionary<string, string> With(IReadOnlyDictionary<string, string>? variables)
    {
        var all = new Dictionary<string, string>(Patient);
        foreach ((string name, string value) in variables ?? new Dictionary<string, string>())
            all[name] = value;

        return all;
    }

    private sealed class OriginalProgram : CtlProgram
    {
        public override string Executable => RealEtcd.Ctl;

        public override Task<CommandResult> RunUtlAsync(IReadOnlyList<string> words, CancellationToken cancellation) =>
            CapturedProcess.RunAsync(RealEtcd.Util, words, cancellation: cancellation);

        public override string ToString() => "etcdctl 3.5.16";
    }

    /// <summary>Most commands run in this process, which spares each the start of a program. Those that start programs of their own need one.</summary>
    private sealed class OwnProgram : CtlProgram
    {
        private static readonly string[] Starting = ["lock", "watch"];

        // In its own output folder: the tests' has no libraries that are in ASP.NET's framework, which etcdctl does without.
        public override string Executable { get; } = Environment.GetEnvironmentVariable("ETCD_CTL") is { Length: > 0 } named
            ? named
            : Path.Combine(Repository.OutputOf("packages/Etcd.Ctl"), OperatingSystem.IsWindows() ? "etcdctl.exe" : "etcdctl");

        public override Task<CommandResult> RunAsync(
            IReadOnlyList<string> words, string input, CancellationToken cancellation, IReadOnlyDictionary<string, string>? variables = null) =>
            Environment.GetEnvironmentVariable("ETCD_CTL") is { Length: > 0 } || (words is not ["--help", ..] && words.Intersect(Starting).Any())
                ? base.RunAsync(words, input, cancellation, variables)
                : RunHereAsync(new EtcdctlCommand(), words, input, With(variables), cancellation);

        public override Task<CommandResult> RunUtlAsync(IReadOnlyList<string> words, CancellationToken cancellation) =>
            RunHereAsync(new UtlCommand(), words, "", [], cancellation);

        public override string ToString() => "own etcdctl";

        private static async Task<CommandResult> RunHereAsync(
            ProgramCommand program, IReadOnlyList<string> words, string input, Dictionary<string, string> variables, CancellationToken cancellation)
        {
            using var output = new MemoryStream();
            using var error = new MemoryStream();
            using var stdin = new MemoryStream(Encoding.UTF8.GetBytes(input));
            var terminal = new Terminal(new(stdin), new ByteOutput(output), new ByteOutput(error), variables);
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
            limit.CancelAfter(Patience);
            int exitCode = await program.RunAsync(words, terminal, limit.Token);
            var result = new CommandResult(exitCode, Encoding.UTF8.GetString(output.ToArray()), Encoding.UTF8.GetString(error.ToArray()));
            return !limit.IsCancellationRequested ? result : throw new TimeoutException($"{program.Name} {string.Join(' ', words)} did not end: {result}");
        }
    }
}
