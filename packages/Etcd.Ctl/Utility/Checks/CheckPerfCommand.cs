using System.Globalization;
using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.Ctl.Connection;

namespace Etcd.Ctl.Utility.Checks;

/// <summary><c>check perf</c>: writes for a minute, and passes if the cluster keeps up. Its limits are those of etcd's check.go.</summary>
internal sealed class CheckPerfCommand : ClientCommand
{
    private const int KeyBytes = 256;
    private const int ValueBytes = 1024;
    private const int Seconds = 60;
    private const double RateMin = 0.9;
    private const double SlowestMax = 0.5;
    private const double DeviationMax = 0.1;

    private readonly CheckRun.Flags _flags;

    public CheckPerfCommand()
        : base("perf [options]", "Checks write throughput and latency for one minute") => _flags = new CheckRun.Flags(this, "/etcdctl-check-perf/");

    public override bool IsInterruptibleInBackground => true;

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        // An interrupted check ends early, but cleans up.
        using var interruptHandler = new InterruptHandler(cancellation);
        await using CheckRun run = await CheckRun.StartAsync(call, _flags, "'", interruptHandler.Token);
        WriteStatistics statistics = await MeasureAsync(run, interruptHandler.Token);
        await CleanUpAsync(run, call);
        if (!Judge(run, statistics))
        {
            run.Print("FAIL");
            throw new CommandFailedException(ExitCodes.Error);
        }

        run.Print("PASS");
    }

    private static async Task<WriteStatistics> MeasureAsync(CheckRun run, CancellationToken cancellation)
    {
        using var bar = new ProgressBar(Seconds);
        await using var clock = new Timer(_ => bar.Advance(), null, TimeSpan.FromSeconds(1), TimeSpan.FromSeconds(1));
        return await new WriteLoad(run.Clients, run.Prefix, KeyBytes, ValueBytes).RunAsync(run.Load.WritesPerSecond, TimeSpan.FromSeconds(Seconds), cancellation);
    }

    private async Task CleanUpAsync(CheckRun run, Invocation call)
    {
        try
        {
            await run.CompactAndDefragAsync(call, _flags, await run.CleanUpAsync());
        }
        catch (EtcdException e)
        {
            run.Print($"FAIL: Cleanup failed during key deletion: ERROR({ErrorMessages.MessageOf(e)})");
        }
    }

    private static bool Judge(CheckRun run, WriteStatistics statistics)
    {
        bool isGood = !run.PrintErrors(statistics);
        int rate = (int)statistics.Rate + 1;
        bool isFast = statistics.Rate / run.Load.WritesPerSecond > RateMin;
        run.Print(isFast ? $"PASS: Throughput is {rate} writes/s" : $"FAIL: Throughput too low: {rate} writes/s");
        bool isEven = statistics.Slowest <= SlowestMax;
        run.Print((isEven ? "PASS: Slowest request took " : "Slowest request took too long: ") + InSeconds(statistics.Slowest));
        bool isSteady = statistics.Deviation <= DeviationMax;
        run.Print((isSteady ? "PASS: Stddev is " : "Stddev too high: ") + InSeconds(statistics.Deviation));
        return isGood && isFast && isEven && isSteady;
    }

    private static string InSeconds(double time) => time.ToString("0.000000", CultureInfo.InvariantCulture) + "s";
}
