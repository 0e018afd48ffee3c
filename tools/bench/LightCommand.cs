using System.CommandLine;
using Etcd.Bench.Compare;
using Etcd.Bench.Light;
using Etcd.Bench.Options;

namespace Etcd.Bench;

/// <summary>The command <c>light</c>: measures starts, memory, and the processor time of a cluster that has little to do.</summary>
internal static class LightCommand
{
    private static readonly Option<int> Starts = Values.Whole("--starts", "number of startups to measure", 7, 1, 99);
    private static readonly Option<double> Seconds = Values.Number("--seconds", "duration of each workload", 40, 1);
    private static readonly Option<string> Markdown = CommandOptions.Markdown("a full run defaults to artifacts/bench/RESULTS.md");

    public static Command Create()
    {
        var command = new Command("light", "Compares startup, memory and light-load CPU usage of etcd and both builds of this server.")
        {
            Starts, Seconds, Markdown,
        };
        command.AddSides();
        command.SetAction((typed, stop) => Task.FromResult(Run(Read(typed), stop)));
        return command;
    }

    /// <summary>Runs all of it.</summary>
    /// <param name="folder">A folder on the disk that is measured.</param>
    /// <param name="markdown">The file for the table.</param>
    /// <param name="command">The command line that has asked for it.</param>
    /// <param name="cancellationToken">Ends it.</param>
    public static int RunWhole(string folder, string? markdown, string command, CancellationToken cancellationToken) =>
        Run(Read(Create().Parse([])) with { WorkFolder = folder, MarkdownPath = markdown, Command = command }, cancellationToken);

    private static int Run(LightOptions options, CancellationToken cancellationToken)
    {
        List<Side> sides = Side.ChooseWithNative(options.RunEtcd, options.RunOurs, options.ServerPath, cancellationToken);
        string folder = WorkFolder.Create(options.WorkFolder);
        var machine = MachineFacts.Collect(folder);
        IReadOnlyList<LightFigures> found = new LightRun(options, sides, folder, cancellationToken).Run();

        // Delete the folder only on success: otherwise the logs help to find the cause.
        Directory.Delete(folder, recursive: true);
        Console.WriteLine();
        Console.WriteLine(LightReport.Table(found));
        if (options.MarkdownPath is string markdown)
        {
            ResultsFile.Write(markdown, "light", LightReport.Render(options, machine, found), ResultsFile.ComparisonTitle);
            Console.WriteLine($"Written: {markdown}");
        }

        return 0;
    }

    internal static LightOptions Read(ParseResult typed)
    {
        bool whole = !typed.HasAny(Starts, Seconds, ServerOptions.EtcdOnly, ServerOptions.OursOnly, ServerOptions.Server);
        return new LightOptions
        {
            Starts = typed.GetValue(Starts),
            Duration = TimeSpan.FromSeconds(typed.GetValue(Seconds)),
            RunEtcd = !typed.GetValue(ServerOptions.OursOnly),
            RunOurs = !typed.GetValue(ServerOptions.EtcdOnly),
            ServerPath = typed.GetValue(ServerOptions.Server)?.FullName,
            WorkFolder = ServerOptions.WorkFolderOf(typed),
            MarkdownPath = typed.GetValue(Markdown) ?? (whole ? ResultsFile.PathOf(members: 1) : null),
            Command = typed.Command(),
        };
    }
}
