using Etcd.Bench.Compare;
using Etcd.Bench.Load;

namespace Etcd.Bench.Limits;

internal sealed class KeysLimit : Limit
{
    // For seconds in all, and in short turns.
    private const int Turns = 5;
    private const int Reads = 200_000;
    private const int WarmReads = 100_000;

    // So few that hardly a page of the smaller store is read twice.
    private const int DiskReads = 5000;

    // These fit into the server's own cache and leave it nearly empty.
    private const int WarmKeys = 1000;

    public override string Name => "keys";

    public override string Items => "keys";

    public override int Usual => 1_000_000;

    // Without the restart, after which the server would be cold again.
    public override IEnumerable<LimitFigure> WarmUp(LimitRun run) => Measure(run).Take(1 + Turns);

    public override IEnumerable<LimitFigure> Measure(LimitRun run)
    {
        long before = run.Memory();
        TimeSpan puts = run.Run(run.Load with { Workload = WorkloadKind.Put, KeySpace = run.Count, CallsMax = run.Count });
        yield return new LimitFigure("put", run.PerItem(puts), run.MemorySince(before));

        BenchMember member = run.Server.Members[0];
        LoadOptions read = run.Load with { Workload = WorkloadKind.Range, KeySpace = run.Count, KeyOrder = KeyOrder.Random };
        for (int turn = 0; turn < Turns; turn++)
        {
            SystemCache.Fill(member);
            // Each turn reads other keys.
            TimeSpan reads = run.Run(read with { CallsMax = Reads, Seed = (ulong)turn * Reads });
            yield return new LimitFigure($"{Reads} read at random, a read", reads.TotalMicroseconds / Reads);
        }

        member.KillAndWait();
        yield return new LimitFigure("restart", run.Time(() =>
        {
            member.Restart();
            run.Server.WaitForLeader(run.Stop);
            return Task.CompletedTask;
        }));

        // The server has no records in its memory now.
        run.Run(read with { KeySpace = WarmKeys, CallsMax = WarmReads });
        SystemCache.Drop(member);
        yield return new LimitFigure($"{DiskReads} read at random from the disk, a read", run.Run(read with { CallsMax = DiskReads }).TotalMicroseconds / DiskReads);
    }
}
