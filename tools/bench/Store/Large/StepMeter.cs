using System.Diagnostics;
using Etcd.Bench.Compare;
using Etcd.Bench.Load;
using Grpc.Core;

namespace Etcd.Bench.Store.Large;

/// <summary>Times steps and samples the members' memory meanwhile. A step that fails or times out is a result too.</summary>
internal sealed class StepMeter(RunningServer server, int pods, CancellationToken stop)
{
    private static readonly TimeSpan StepTimeout = TimeSpan.FromMinutes(30);
    private static readonly TimeSpan SampleInterval = TimeSpan.FromMilliseconds(100);

    public List<StepFigures> Figures { get; } = [];

    /// <param name="step">The name in the report.</param>
    /// <param name="putTarget">The member that receives concurrent puts; null for no puts.</param>
    /// <param name="work">The step.</param>
    public async Task MeasureAsync(string step, BenchMember? putTarget, Func<CancellationToken, Task> work)
    {
        using var ended = CancellationTokenSource.CreateLinkedTokenSource(stop);
        ended.CancelAfter(StepTimeout);
        Task<PutFigures>? puts = putTarget is null ? null : BackgroundPuts.RunAsync(putTarget, pods, ended.Token);
        Task<long> memory = PeakPrivateBytesAsync(ended.Token);
        var elapsed = Stopwatch.StartNew();
        string? failure = null;
        try
        {
            await work(ended.Token);
        }
        catch (Exception e) when (e is RpcException or OperationCanceledException)
        {
            stop.ThrowIfCancellationRequested();
            failure = e is RpcException rpc && !ended.IsCancellationRequested ? rpc.Status.Detail : "timed out";
        }
        finally
        {
            elapsed.Stop();
            await ended.CancelAsync();
        }

        Figures.Add(new StepFigures(server.Side.Name, step)
        {
            Elapsed = elapsed.Elapsed,
            Failure = failure,
            Puts = puts is null ? null : await puts,
            PrivateBytes = await memory,
            StoreBytes = SpaceWatch.Bytes((putTarget ?? server.Members[0]).Folder),
            LoadAverage = MachineFacts.LoadAverage(),
        });
        Console.WriteLine(Figures[^1].Row());
    }

    private async Task<long> PeakPrivateBytesAsync(CancellationToken ended)
    {
        long peak = 0;
        do
        {
            await Task.Delay(SampleInterval, ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            peak = Math.Max(peak, server.Members.Max(PrivateBytes));
        }
        while (!ended.IsCancellationRequested);
        return peak;
    }

    private static long PrivateBytes(BenchMember member)
    {
        try
        {
            return ProcessFacts.PrivateBytes(member.ProcessId);
        }
        catch (Exception e) when (e is IOException or InvalidOperationException)
        {
            // The member is down.
            return 0;
        }
    }
}
