using System.CommandLine;
using System.Globalization;
using System.Text;
using Etcd.Bench.Compare;
using Etcd.Bench.Options;
using Etcd.Bench.Profile;

namespace Etcd.Bench;

/// <summary>The command <c>profile</c>: shows on which steps of a request the server spends its processor time.</summary>
internal static class ProfileCommand
{
    private static readonly Option<double> Seconds = Values.Number("--seconds", "duration of each workload", 10, 1);
    private static readonly Option<string> Markdown = CommandOptions.Markdown("a full run defaults to artifacts/bench/RESULTS-profile.md");

    public static Command Create()
    {
        var command = new Command("profile", "Breaks down the server's CPU time by request stage. Requires perf.")
        {
            Seconds, Markdown, ServerOptions.OursOnly,
        };
        command.AddServer();
        command.SetAction((typed, stop) => Task.FromResult(Run(typed, stop)));
        return command;
    }

    private static int Run(ParseResult typed, CancellationToken cancellationToken)
    {
        bool withEtcd = !typed.GetValue(ServerOptions.OursOnly);
        List<Side> sides = Side.Choose(withEtcd, ours: true, typed.GetValue(ServerOptions.Server)?.FullName, cancellationToken);
        string folder = WorkFolder.Create(ServerOptions.WorkFolderOf(typed));
        var machine = MachineFacts.Collect(folder);
        StackSampler.LetServersBeSampled();
        var found = new List<LoadProfile>();
        foreach (ProfiledLoad load in ProfiledLoad.All)
        {
            Console.WriteLine($"{load.Title} ...");
            found.Add(load.Run(sides[^1], withEtcd ? sides[0] : null, TimeSpan.FromSeconds(typed.GetValue(Seconds)), folder, cancellationToken));
        }

        Directory.Delete(folder, recursive: true);
        string table = Table(found);
        Console.WriteLine();
        Console.WriteLine(table);
        bool whole = !typed.HasAny(Seconds, ServerOptions.Server, ServerOptions.OursOnly);
        if ((typed.GetValue(Markdown) ?? (whole ? ResultsFile.OfProfiles : null)) is string markdown)
        {
            ResultsFile.Write(markdown, null, Report(typed, machine, table));
            Console.WriteLine($"Written: {markdown}");
        }

        return 0;
    }

    private static string Report(ParseResult typed, MachineFacts machine, string table) =>
        $"""
        # Where the server's processor time goes

        Written by `{typed.Command()}` on {machine.Time}. Microseconds of processor time per request, by sampled stacks; of three members, of all together.

        - Machine: {machine.Processor}, {machine.Processors} processors, {machine.Memory}; {machine.System}; {machine.Runtime}; load average before the run {machine.LoadBefore}.
        - Disk: {machine.Disk}.
        - Values have 256 bytes; ranges read one key, linearizable.
        - "At half" is half of etcd's maximum, measured just before, with up to 1000 calls at a time. Without etcd, that rate is fixed.
        - The servers are measured in turns of {ProfiledLoad.TurnLength.TotalMilliseconds} ms, without sampling; the figures are over all of their calls. What a server does between its turns is not counted. Stack samples, taken afterwards, only apportion the total. For sampling, .NET runs with `DOTNET_EnableWriteXorExecute=0`, which makes compiling cheaper.

        {table}
        """;

    private static string Table(IReadOnlyList<LoadProfile> found)
    {
        var text = new StringBuilder();
        Row("step", found.Select(load => load.Title));
        Row("---", found.Select(_ => "---:"));
        foreach (ServerStep step in ServerStep.All)
            Row(step.Name, found.Select(load => Number(load.Steps.GetValueOrDefault(step))));

        Row("**all**", found.Select(load => Number(load.Total)));
        Row("etcd", found.Select(load => Number(load.Etcd)));
        Row("**all**, % of etcd's", found.Select(load => Number(100 * load.Total / load.Etcd)));
        return text.ToString();

        void Row(string title, IEnumerable<string> cells) => text.Append("| ").Append(title).Append(" | ").AppendJoin(" | ", cells).AppendLine(" |");
    }

    private static string Number(double? value) => value?.ToString(value < 100 ? "0.0" : "0", CultureInfo.InvariantCulture) ?? "";
}
