using System.Globalization;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;

namespace Etcd.Ctl.Utility.Checks;

/// <summary><c>check datascale</c>: writes many keys, and shows how much memory they take in the first endpoint's process.</summary>
internal sealed class CheckDatascaleCommand : ClientCommand
{
    private const int KeyBytes = 512;
    private const int ValueBytes = 512;

    private readonly CheckRun.Flags _flags;

    public CheckDatascaleCommand()
        : base("datascale [options]", "Measures memory usage for a given number of keys") => _flags = new CheckRun.Flags(this, "/etcdctl-check-datascale/");

    public override string Details => "Writes test keys and measures the memory that they use on the first endpoint.";

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        await using CheckRun run = await CheckRun.StartAsync(call, _flags, "", cancellation);
        var metric = new MemoryMetric(run.Settings);
        double before = await ReadMemoryAsync(run, metric, "before");
        run.Print(
            $"Start data scale check for work load [{run.Load.Keys} key-value pairs, {KeyBytes + ValueBytes} bytes per key-value, {run.Load.Clients} concurrent clients].");
        WriteStatistics statistics;
        using (var bar = new ProgressBar(run.Load.Keys))
            statistics = await new WriteLoad(run.Clients, run.Prefix, KeyBytes, ValueBytes).RunAsync(run.Load.Keys, bar.Advance);

        double after;
        try
        {
            after = await ReadMemoryAsync(run, metric, "after");
        }
        finally
        {
            await run.CompactAndDefragAsync(call, _flags, await run.CleanUpAsync());
        }

        if (run.PrintErrors(statistics))
            throw new CommandFailedException(ExitCodes.Error);

        run.Print($"PASS: Approximate system memory used : {((after - before) / (1024 * 1024)).ToString("0.00", CultureInfo.InvariantCulture)} MB.");
    }

    private static async Task<double> ReadMemoryAsync(CheckRun run, MemoryMetric metric, string when)
    {
        (double? bytes, string reason) = await metric.ReadAsync();
        if (bytes is { } read)
            return read;

        run.Print(reason);
        run.Print($"FAIL: Could not read process_resident_memory_bytes {when} the put operations.");
        throw new CommandFailedException(ExitCodes.Error);
    }
}
