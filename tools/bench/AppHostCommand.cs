using System.CommandLine;
using Etcd.Bench.AppHost;
using Etcd.Bench.Compare;
using Etcd.Bench.Options;

namespace Etcd.Bench;

/// <summary>The command <c>apphost</c>: measures README's first command and its tour, for several versions side by side.</summary>
internal static class AppHostCommand
{
    private static readonly Argument<string[]> Versions = new("versions")
    {
        Description = "git revisions, which are cloned, or directories of checkouts, which have no first start to measure",
        DefaultValueFactory = static _ => ["HEAD"],
    };

    private static readonly Option<string[]> Only = Values.Names("--only", "the shop's tour, or the package in an empty AppHost", "tour", "package");
    private static readonly Option<int> Members = Values.Whole("--members", "cluster size: 3 or 5", 3, 3, 5).AcceptOnlyFromAmong("3", "5");
    private static readonly Option<int> Passes = Values.Whole("--passes", "starts of each built version, in turn", 3);
    private static readonly Option<string> Markdown = CommandOptions.Markdown("a full run defaults to artifacts/bench/RESULTS-apphost.md");

    public static Command Create()
    {
        var command = new Command("apphost", "Measures an AppHost's startup, load, failover, memory and shutdown.")
        {
            Versions, Only, Members, Passes, Markdown,
        };
        command.SetAction(RunAsync);
        return command;
    }

    private static async Task<int> RunAsync(ParseResult typed, CancellationToken stop)
    {
        // Outside the checkout, whose build files would apply to the empty AppHost.
        string folder = Directory.CreateTempSubdirectory("bench-apphost-").FullName;
        try
        {
            var machine = MachineFacts.Collect(folder);
            var checkouts = new List<Checkout>();
            foreach (string version in typed.GetValue(Versions)!)
                checkouts.Add(await Checkout.OpenAsync(version, Path.Combine(folder, $"{checkouts.Count}"), stop));

            // The tour comes first, while the clones are fresh.
            foreach (string part in typed.GetValue(Only)!.OrderBy(static part => part != "tour"))
            {
                int members = typed.GetValue(Members);
                IAppHostRun[] runs = [.. checkouts.Select(IAppHostRun (c) => part == "tour" ? new TourRun(c, members) : new PackageRun(c, members))];
                foreach (IAppHostRun run in runs)
                    await run.PrepareAsync(stop);
                foreach (IAppHostRun run in Enumerable.Repeat(runs, typed.GetValue(Passes)).SelectMany(static pass => pass))
                    await run.MeasureAsync(stop);
            }

            string report = AppHostReport.Render(typed.Command(), machine, checkouts);
            Console.WriteLine(report);
            if ((typed.GetValue(Markdown) ?? (typed.HasAny(Only, Members, Passes) ? null : ResultsFile.Default("RESULTS-apphost.md"))) is { } path)
            {
                ResultsFile.Write(path, "apphost", report, "# The AppHost\n");
                Console.WriteLine($"Written: {path}");
            }

            return 0;
        }
        finally
        {
            Directory.Delete(folder, recursive: true);
        }
    }
}
