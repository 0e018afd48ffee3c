using System.Diagnostics;
using Etcd.Bench.Compare;
using Etcd.Bench.Faults.Clients;
using Etcd.Bench.Load;
using Etcd.Protocol.Etcdserverpb;
using Grpc.Core;

namespace Etcd.Bench.Store.Large;

/// <summary>Updates random pods in an open loop, on a connection of its own. Latency counts from when a put was due.</summary>
internal static class BackgroundPuts
{
    public const int PerSecond = 200;

    public static async Task<PutFigures> RunAsync(BenchMember member, int pods, CancellationToken stop)
    {
        using var client = new StoreClient(member);
        ulong firstTerm = (await client.StatusAsync(CancellationToken.None)).RaftTerm;
        var puts = new List<Task<(TimeSpan Latency, PutResponse? Response)>>();
        await foreach (long due in OpenLoop.DueTimesAsync(PerSecond, stop))
            puts.Add(PutAsync(client, Random.Shared.Next(pods), due));

        var latencies = new LatencyHistogram();
        int failed = 0;
        ulong lastTerm = firstTerm;
        foreach ((TimeSpan latency, PutResponse? response) in await Task.WhenAll(puts))
        {
            latencies.Record((long)latency.TotalNanoseconds);
            if (response is null)
                failed++;
            else
                lastTerm = Math.Max(lastTerm, response.Header.RaftTerm);
        }

        return new PutFigures(latencies.Percentile(99) / 1e6, latencies.Max / 1e6, failed, lastTerm - firstTerm);
    }

    private static async Task<(TimeSpan, PutResponse?)> PutAsync(StoreClient client, int pod, long due)
    {
        try
        {
            PutResponse response = await client.Kv.PutAsync(Pods.Put(pod), MemberClient.Options(CancellationToken.None));
            return (Stopwatch.GetElapsedTime(due), response);
        }
        catch (RpcException)
        {
            return (Stopwatch.GetElapsedTime(due), null);
        }
    }
}
