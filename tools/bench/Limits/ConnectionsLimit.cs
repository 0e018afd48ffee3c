using Etcd.Bench.Load;

namespace Etcd.Bench.Limits;

/// <summary>Connections with a client each.</summary>
internal sealed class ConnectionsLimit : Limit
{
    private const int ReadsPerSecond = 5000;

    // Opening the usual number takes a fraction of a second, too short for one measurement.
    private const int Turns = 3;

    public override string Name => "connections";

    public override string Items => "connections";

    public override int Usual => 1000;

    public override bool IsComparedWithEtcd => true;

    public override IEnumerable<LimitFigure> Measure(LimitRun run)
    {
        LoadOptions load = run.Load with { Connections = run.Count, Clients = run.Count, KeySpace = 1 };
        run.Run(load with { Workload = WorkloadKind.Put, Connections = 1, CallsMax = 1 });
        // Memory comes first: what closed connections leave would count too, until the runtime collects it.
        long before = run.Memory(), open = 0;
        bool GoesOn()
        {
            open = run.Memory();
            return false;
        }

        LoadResult reads = LoadGenerator.Run(load with { Workload = WorkloadKind.Range, Rate = ReadsPerSecond, GoesOn = GoesOn }, run.Server.ProcessIds, run.Stop);
        if (reads.Errors.Total > 0)
            throw run.Server.Explain(reads.Errors.MostFrequent.First().Key);

        for (int turn = 0; turn < Turns; turn++)
        {
            // Until the server has closed those before, they count towards its limit of open files.
            run.Settle();
            yield return new LimitFigure("opened, used once and closed", run.Time(() =>
            {
                // A load opens each of its connections with a read.
                run.Run(load with { Workload = WorkloadKind.Range, CallsMax = 1 });
                return Task.CompletedTask;
            }));
        }

        yield return new LimitFigure(
            $"{ReadsPerSecond} reads a second while all are open, server CPU of a read",
            reads.ServerMicrosecondsPerCall.GetValueOrDefault(),
            Math.Max(0, open - before) / (double)run.Count);
    }
}
