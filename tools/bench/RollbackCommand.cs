using System.CommandLine;
using System.Globalization;
using Etcd.Bench.Compare;
using Etcd.Bench.Options;
using Etcd.Bench.Rollback;

namespace Etcd.Bench;

/// <summary>The command <c>rollback</c>: measures how long it takes to bring back keys that were all deleted, and what that costs others.</summary>
internal static class RollbackCommand
{
    private const string Title = "# Bringing back a deleted store\n";

    private static readonly Option<int> Keys = Values.Whole("--keys-total", "number of keys to delete and recover", 1_000_000, 1000, 99_999_999);
    private static readonly Option<string> Markdown = CommandOptions.Markdown("a full run defaults to artifacts/bench/RESULTS-rollback.md");

    public static Command Create()
    {
        var command = new Command("rollback", "Deletes all keys, then measures the rollback's duration, memory and effect on put latency.")
        {
            Keys, Markdown,
        };
        command.AddServer();
        command.SetAction(RunAsync);
        return command;
    }

    private static async Task<int> RunAsync(ParseResult typed, CancellationToken stop)
    {
        Side side = Side.Choose(etcd: false, ours: true, typed.GetValue(ServerOptions.Server)?.FullName, stop).Single();
        string folder = WorkFolder.Create(ServerOptions.WorkFolderOf(typed));
        var machine = MachineFacts.Collect(folder);
        string table;
        using (var server = RunningServer.StartHealthy(side, 1, folder, "rollback", stop))
            table = Table(await new RollbackRun(server, typed.GetValue(Keys)).RunAsync(stop).ConfigureAwait(false));

        Directory.Delete(folder, recursive: true);
        Console.WriteLine(table);
        bool whole = !typed.HasAny(Keys, ServerOptions.Server);
        if ((typed.GetValue(Markdown) ?? (whole ? ResultsFile.Default("RESULTS-rollback.md") : null)) is { } path)
        {
            ResultsFile.Write(path, "rollback", Render(typed, machine, table), Title);
            Console.WriteLine($"Written: {path}");
        }

        return 0;
    }

    private static string Render(ParseResult typed, MachineFacts machine, string table) => string.Create(CultureInfo.InvariantCulture, $"""
        {typed.GetValue(Keys):N0} keys with values of 256 bytes are deleted by one request, and `RollbackAsync` brings them back. The client is a process of its own. Another one puts a key that is not
        rolled back, one put after the other, before and during the rollback.

        Written by `{typed.Command()}` on {machine.Time}.

        - Machine: {machine.Processor}, {machine.Processors} processors, {machine.Memory}; {machine.System}; {machine.Runtime}; load average before the run {machine.LoadBefore}.
        - Disk: {machine.Disk}.

        {table}
        """);

    private static string Table(RollbackFigures found) => string.Create(CultureInfo.InvariantCulture, $"""
        | rollback | |
        | --- | ---: |
        | until the first write: everything read and checked | {found.CheckSeconds:0.0} s |
        | in all | {found.Seconds:0.0} s |
        | most memory of the client | {found.ClientBytes >> 20} MiB |

        | puts of others | p50 ms | p99 ms | longest ms |
        | --- | ---: | ---: | ---: |
        | before | {found.Before.Percentile(50) / 1e6:0.00} | {found.Before.Percentile(99) / 1e6:0.00} | {found.Before.Max / 1e6:0} |
        | during the rollback | {found.During.Percentile(50) / 1e6:0.00} | {found.During.Percentile(99) / 1e6:0.00} | {found.During.Max / 1e6:0} |
        """);
}
