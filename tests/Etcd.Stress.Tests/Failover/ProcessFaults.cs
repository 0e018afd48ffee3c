using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Processes;
using Etcd.TestKit.Processes.Clusters;
using Google.Protobuf;

namespace Etcd.Stress.Tests.Failover;

/// <summary>Faults under load. Each lasts until puts succeed without the member, and returns once all members have caught up.</summary>
internal sealed class ProcessFaults(ServerCluster cluster, SdkWriters writers)
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    public async Task KillAsync(ClusterMember member)
    {
        await writers.WriteThroughAsync(() => member.KillAsync(Token));
        await RestartAsync(member);
    }

    public async Task PauseAsync(ClusterMember member)
    {
        await writers.WriteThroughAsync(() =>
        {
            member.Pause();
            return cluster.WaitForLeaderAsync(Token);
        });
        member.Resume();
        await CatchUpAsync();
    }

    /// <summary>Stops a member cleanly, and starts another program on its data.</summary>
    public async Task ReplaceAsync(ClusterMember member, ServerProgram program)
    {
        await writers.WriteThroughAsync(() => member.TerminateAsync(Token));
        member.Program = program;
        await RestartAsync(member);
    }

    private async Task RestartAsync(ClusterMember member)
    {
        await member.StartAsync(Token);
        await CatchUpAsync();
    }

    // Under load, the members are rarely at the same index. A linearizable read proves that one has caught up.
    private Task CatchUpAsync() => cluster.WaitUntilAsync("all members to catch up", async () =>
    {
        var read = new RangeRequest { Key = ByteString.CopyFromUtf8("any") };
        Task reads = Task.WhenAll(cluster.Members.Select(m => new KV.KVClient(m.Channel).RangeAsync(read, null, null, Token).ResponseAsync));
        await reads.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        return reads.IsCompletedSuccessfully;
    }, Token);
}
