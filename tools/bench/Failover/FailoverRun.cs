using System.Diagnostics;
using Etcd.Bench.Compare;

namespace Etcd.Bench.Failover;

/// <summary>
/// Kills the leader of a side's cluster repeatedly. After each kill, it sends puts at short
/// intervals, each to the next survivor, without waiting for earlier ones: a put that a member forwarded to the dead leader may hang for seconds, as
/// with etcd, while the next one succeeds. It measures the time from the signal to the first acknowledged put.
/// </summary>
internal sealed class FailoverRun(RunningServer server, int kills)
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan OutageMax = TimeSpan.FromSeconds(30);

    /// <summary>Returns the time without a working leader after each kill.</summary>
    public List<Outage> Run(CancellationToken cancellationToken)
    {
        var outages = new List<Outage>();
        while (outages.Count < kills)
        {
            BenchMember leader = server.WaitForLeader(cancellationToken);
            ulong before = Term(cancellationToken);
            TimeSpan time = Kill(leader, cancellationToken);
            outages.Add(new Outage(time.TotalMilliseconds, (int)(Term(cancellationToken) - before)));
            leader.Restart();
        }
        server.WaitForLeader(cancellationToken);
        return outages;
    }

    // Field 1 is the key, field 2 the value.
    internal static byte[] PutRequest(int number) =>
        [0x0A, 8, .. System.Text.Encoding.ASCII.GetBytes(number.ToString("D8", System.Globalization.CultureInfo.InvariantCulture)), 0x12, 1, (byte)'v'];

    private ulong Term(CancellationToken cancellationToken)
    {
        ulong? term = server.Members.Max(member => GrpcCall.Status(member.Port, cancellationToken)?.Term);
        cancellationToken.ThrowIfCancellationRequested();
        return term ?? throw server.Explain("no member told its term");
    }

    private TimeSpan Kill(BenchMember leader, CancellationToken cancellationToken)
    {
        int[] survivors = [.. server.Members.Where(member => member != leader).Select(member => member.Port)];
        using var end = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        var acknowledged = new TaskCompletionSource<long>(TaskCreationOptions.RunContinuationsAsynchronously);
        var puts = new List<Task>();
        long killed = Stopwatch.GetTimestamp();
        leader.Kill();
        for (int i = 0; !acknowledged.Task.Wait(Interval, cancellationToken); i++)
        {
            if (Stopwatch.GetElapsedTime(killed) > OutageMax)
                throw server.Explain($"no put was acknowledged in {OutageMax.TotalSeconds} s after a kill");
            puts.Add(PutAsync(survivors[i % survivors.Length], i, acknowledged, end.Token));
        }
        TimeSpan outage = Stopwatch.GetElapsedTime(killed, acknowledged.Task.Result);
        end.Cancel();
        Task.WaitAll(puts, cancellationToken);
        return outage;
    }

    private static async Task PutAsync(int port, int number, TaskCompletionSource<long> acknowledged, CancellationToken cancellationToken)
    {
        if (await GrpcCall.PutAsync(port, PutRequest(number), cancellationToken).ConfigureAwait(false))
            acknowledged.TrySetResult(Stopwatch.GetTimestamp());
    }
}
