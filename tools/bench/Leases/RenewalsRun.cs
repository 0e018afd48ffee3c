using System.Diagnostics;
using Etcd.Bench.Compare;
using Etcd.Bench.Load;
using Etcd.Client;
using Etcd.Protocol.Etcdserverpb;
using Grpc.Core;

namespace Etcd.Bench.Leases;

/// <summary>Renews each lease again as soon as its response arrives, on one stream: first to the leader, and then to a follower.</summary>
internal sealed class RenewalsRun(LeaseCluster cluster, int count)
{
    private static readonly TimeSpan TimeToLive = TimeSpan.FromHours(1);
    private static readonly TimeSpan WarmUp = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(2);

    public static string[] Columns { get; } = ["Leases", "Renewals/s at the leader", "At a follower"];

    public async Task<FormattableString> MeasureAsync(CancellationToken stop)
    {
        BenchMember leader = await cluster.FindLeaderAsync(stop);
        double atLeader = await MeasureAtAsync(leader, stop);
        double atFollower = await MeasureAtAsync(cluster.Server.Members.First(member => member != leader), stop);
        return $"{count:N0} | {atLeader:N0} | {atFollower:N0}";
    }

    private static async Task<double> RenewAsync(
        AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> call, TimeSpan duration, CancellationToken stop)
    {
        var running = Stopwatch.StartNew();
        long renewed = 0;
        for (; running.Elapsed < duration; renewed++)
        {
            if (!await call.ResponseStream.MoveNext(stop) || call.ResponseStream.Current.TTL <= 0)
                throw new LoadFailedException("a lease was not renewed");
            await call.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = call.ResponseStream.Current.ID }, stop);
        }

        return renewed / running.Elapsed.TotalSeconds;
    }

    private async Task<double> MeasureAtAsync(BenchMember member, CancellationToken stop)
    {
        await using EtcdClient client = cluster.Connect(member);
        EtcdLeaseGrant[] leases = await Task.WhenAll(Enumerable.Range(0, count).Select(_ => client.Leases.GrantAsync(TimeToLive, null, stop).AsTask()));
        using AsyncDuplexStreamingCall<LeaseKeepAliveRequest, LeaseKeepAliveResponse> call =
            new Lease.LeaseClient(client.CreateCallInvoker()).LeaseKeepAlive(cancellationToken: stop);
        foreach (EtcdLeaseGrant lease in leases)
            await call.RequestStream.WriteAsync(new LeaseKeepAliveRequest { ID = lease.Id.Value }, stop);

        await RenewAsync(call, WarmUp, stop);
        return await RenewAsync(call, Duration, stop);
    }
}
