using Etcd.Bench.Compare;
using Etcd.Bench.Load;

namespace Etcd.Bench.Limits;

internal sealed class KeysLimit : Limit
{
    // For several seconds: in the first one, the server still writes and collects what the puts have left.
    private const int Reads = 1_000_000;
    private const int WarmReads = 100_000;

    // So few that hardly a page of the smaller store is read twice.
    private const int DiskReads = 5000;

    // These fit into the server's own cache and leave it nearly empty.
    private const int WarmKeys = 1000;

    public override string Name => "keys";

    public override string Items => "keys";

    public override int Usual => 1_000_000;

    // Without the restart, after which the server would be cold again.
    public override void WarmUp(LimitRun run) => _ = Measure(run).Take(2).Count();

    public override IEnumerable<LimitFigure> Measure(LimitRun run)
    {
        long before = run.Memory();
        TimeSpan puts = run.Run(run.Load with { Workload = WorkloadKind.Put, KeySpace = run.Count, CallsMax = run.Count });
        yield return new LimitFigure("put", run.PerItem(puts), run.MemorySince(before));

        ServerMember member = run.Server.Members[0];
        LoadOptions read = run.Load with { Workload = WorkloadKind.Range, KeySpace = run.Count, KeyOrder = KeyOrder.Random };
        SystemCache.Fill(member);
        yield return new LimitFigure($"{Reads} read at random, a read", run.Run(read with { CallsMax = Reads }).TotalMicroseconds / Reads);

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
