using System.Diagnostics;
using Etcd.Bench.Faults.Clients;
using Etcd.Bench.Load;
using Grpc.Core;

namespace Etcd.Bench.Faults;

/// <summary>Measures one fault on one cluster, from the fault's start until shortly after every member serves again.</summary>
internal sealed class FaultRun(FaultCase faultCase, string workFolder) : IDisposable
{
    // A server that is still compiling its request path could lose a short lease without any fault.
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(2);

    // Lets the leader revoke the leases that expired during the fault; etcd looks for them every 500 ms.
    private static readonly TimeSpan Aftermath = TimeSpan.FromSeconds(1);

    private readonly FaultCluster _cluster = new(faultCase, workFolder);
    private readonly Fault _fault = faultCase.Fault;

    /// <summary>Runs the cases concurrently. No measurement begins while a cluster is still starting, which takes much CPU time.</summary>
    public static async Task<FaultFigures[]> RunAsync(IEnumerable<FaultCase> cases, string workFolder, CancellationToken cancellationToken)
    {
        List<FaultRun> runs = [.. cases.Select(one => new FaultRun(one, workFolder))];
        try
        {
            Task[] starts = [.. runs.Select(run => run.StartAsync(cancellationToken))];
            await Task.WhenAll(starts).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            return await Task.WhenAll(runs.Zip(starts, (run, start) => run.TryMeasureAsync(start, cancellationToken)));
        }
        finally
        {
            runs.ForEach(run => run.Dispose());
        }
    }

    public void Dispose() => _cluster.Dispose();

    private async Task StartAsync(CancellationToken cancellationToken)
    {
        await _cluster.StartAsync(cancellationToken);
        await _cluster.EnsureLeaderAsync(cancellationToken);
        await _fault.PrepareAsync(_cluster, cancellationToken);
    }

    // One failed run must not discard the results of the others.
    private async Task<FaultFigures> TryMeasureAsync(Task start, CancellationToken cancellationToken)
    {
        try
        {
            await start;
            return await MeasureAsync(cancellationToken);
        }
        catch (Exception exception) when (exception is LoadFailedException or RpcException or HttpRequestException or TaskCanceledException)
        {
            cancellationToken.ThrowIfCancellationRequested();
            return new FaultFigures(faultCase) { Error = exception.Message };
        }
    }

    private async Task<FaultFigures> MeasureAsync(CancellationToken cancellationToken)
    {
        MemberClient bystander = _cluster.Clients[Fault.Bystander];
        MemberLoad[] loads = [.. Enumerable.Range(0, faultCase.Size).Select(member => StartLoad(member, cancellationToken))];
        FaultFigures figures;
        long from, to;
        try
        {
            await Task.Delay(WarmUp, cancellationToken);
            await Task.WhenAll(loads.Select(load => load.StartLeasesAsync(bystander)));
            ulong firstTerm = await _cluster.EnsureLeaderAsync(cancellationToken);
            if (loads.Any(load => load.LostTtls.Any()))
                throw new LoadFailedException("a lease expired before the fault; is the machine overloaded?");

            from = Stopwatch.GetTimestamp();
            string evidence = await _fault.InjectAsync(_cluster, cancellationToken);
            bool recovered = await RecoversAsync(cancellationToken);
            await Task.Delay(Aftermath, cancellationToken);
            to = Stopwatch.GetTimestamp();

            await CheckLeasesAsync(loads, bystander, cancellationToken);
            ulong lastTerm = (await bystander.StatusAsync(cancellationToken)).RaftTerm;
            figures = new FaultFigures(faultCase) { Evidence = evidence, Recovered = recovered, Elections = (int)(lastTerm - firstTerm) };
        }
        finally
        {
            await Task.WhenAll(loads.Select(load => load.DisposeAsync().AsTask()));
        }

        cancellationToken.ThrowIfCancellationRequested();
        return figures with
        {
            Members = [.. loads.Select(load => load.Summarize(from, to))],
            ClientLag = loads.Max(load => load.TimerLag(from, to)),
        };
    }

    // Retries, because a late election fails the reads in flight.
    private static async Task CheckLeasesAsync(MemberLoad[] loads, MemberClient witness, CancellationToken cancellationToken)
    {
        if (!await Polling.UntilAsync(TryCheckAsync, cancellationToken))
            throw new LoadFailedException("the leased keys could not be read after the fault");

        Task<bool> TryCheckAsync() => MemberClient.SucceedsAsync(Task.WhenAll(loads.Select(load => load.CheckLeasesAsync(witness))));
    }

    private MemberLoad StartLoad(int member, CancellationToken cancellationToken)
    {
        IReadOnlyList<MemberClient> all = _cluster.Clients;
        MemberClient[] endpoints = _fault.KeepAlivesFailOver ? [.. all.Skip(member), .. all.Take(member)] : [all[member]];
        return new MemberLoad(endpoints, $"load/{member}", member == Fault.Bystander ? _fault.ExtraPutsPerSecond : 0, cancellationToken);
    }

    private async Task<bool> RecoversAsync(CancellationToken cancellationToken)
    {
        IEnumerable<int> expected = Enumerable.Range(0, faultCase.Size).Where(member => !_fault.VictimStaysDown || member != _fault.Victim);
        bool[] serving = await Task.WhenAll(expected.Select(member => _cluster.ServesEventuallyAsync(member, cancellationToken)));
        return !serving.Contains(false);
    }
}
