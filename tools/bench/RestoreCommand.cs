using System.CommandLine;
using Etcd.Bench.Compare;
using Etcd.Bench.Options;
using Etcd.Bench.Restore;

namespace Etcd.Bench;

/// <summary>The command <c>restore</c>: measures how long a running cluster takes to go back to an earlier state, and what that and the archive cost.</summary>
internal static class RestoreCommand
{
    private const string Title = "# A restore into the running cluster\n";
    private const string ArchivePart = "archive";
    private const string FilePart = "file";
    private const string CostPart = "cost";

    private static readonly Option<int> Keys = Values.Whole("--keys-total", "keys in the snapshot", 1_000_000, 1000, 99_999_999);
    private static readonly Option<string[]> Parts = Values.Names("--parts", "what to measure", ArchivePart, FilePart, CostPart);

    private static readonly Option<FileInfo> Etcdctl =
        new Option<FileInfo>("--etcdctl") { Description = "etcdctl executable to use instead of building one", HelpName = "PATH" }.AcceptExistingOnly();

    private static readonly Option<string> Markdown = CommandOptions.Markdown("a full run defaults to artifacts/bench/RESULTS-restore.md");

    public static Command Create()
    {
        var command = new Command("restore", "Measures a live restore on three members, its effect on put latency, and the cost of archiving.")
        {
            Keys, Parts, Etcdctl, Markdown,
        };
        command.AddServer();
        command.SetAction(RunAsync);
        return command;
    }

    private static async Task<int> RunAsync(ParseResult typed, CancellationToken stop)
    {
        Side side = Side.Choose(etcd: false, ours: true, typed.GetValue(ServerOptions.Server)?.FullName, stop).Single();
        string[] parts = typed.GetValue(Parts)!;
        (string Title, Side Server, string Etcdctl)[] builds = parts.Contains(ArchivePart) ? [.. Builds(typed, side, stop)] : [];
        string folder = WorkFolder.Create(ServerOptions.WorkFolderOf(typed));
        var machine = MachineFacts.Collect(folder);
        int keys = typed.GetValue(Keys);
        var tables = new List<string>();
        if (builds.Length > 0)
        {
            var found = new List<(string Title, ArchiveRestoreFigures Figures)>();
            foreach ((string title, Side build, string etcdctl) in builds)
            {
                string archive = Path.Combine(folder, $"archive-{found.Count}");
                using var server = RunningServer.StartHealthy(build, 3, folder, ArchivePart, stop, flags: ["--archive", archive]);
                found.Add((title, await new ArchiveRestoreRun(server, etcdctl, archive, keys, keys / 100).RunAsync(stop).ConfigureAwait(false)));
                Console.WriteLine(found[^1].Figures.Output);
            }

            tables.Add(RestoreReport.Table(found));
        }

        if (parts.Contains(FilePart))
        {
            using var server = RunningServer.StartHealthy(side, 3, folder, FilePart, stop);
            tables.Add(RestoreReport.Table(await new RestoreRun(server, keys, Path.Combine(folder, "snapshot.db")).RunAsync(stop).ConfigureAwait(false)));
        }

        if (parts.Contains(CostPart))
        {
            tables.Add(RestoreReport.Table(keys / 2, ArchivingCost.Measure(side, folder, keys / 2, stop)));
        }

        Directory.Delete(folder, recursive: true);
        string all = string.Join("\n\n", tables);
        Console.WriteLine(all);
        bool whole = !typed.HasAny(Keys, Parts, Etcdctl, ServerOptions.Server);
        if ((typed.GetValue(Markdown) ?? (whole ? ResultsFile.Default("RESULTS-restore.md") : null)) is { } path)
        {
            ResultsFile.Write(path, "restore", RestoreReport.Render(typed.Command(), keys, machine, all), Title);
            Console.WriteLine($"Written: {path}");
        }

        return 0;
    }

    /// <summary>The programs as the archive for Linux has them, and as .NET runs them; or those that the command names.</summary>
    private static IEnumerable<(string Title, Side Server, string Etcdctl)> Builds(ParseResult typed, Side side, CancellationToken stop)
    {
        string? etcdctl = typed.GetValue(Etcdctl)?.FullName;
        if (!typed.HasAny(Etcdctl, ServerOptions.Server))
            yield return ("native executables", new Side("native", OurServer.BuildNative(stop)), OurServer.BuildNativeCtl(stop));

        yield return ("run by .NET", side, etcdctl ?? OurServer.BuildCtl(stop));
    }
}
