using Etcd.Protocol.Etcdserverpb;
using Etcd.TestKit.Processes;
using Google.Protobuf;
using Grpc.Core;
using Grpc.Net.Client;

namespace Etcd.ClusterKit;

/// <summary>What clients and operators see of a deployment whose members may not serve.</summary>
internal static class DeploymentChecks
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    public static Task UntilMetricAsync(this Deployment cluster, int member, string line) =>
        cluster[member].WaitUntilAsync(line, () => cluster.HasMetricAsync(member, line), Cancel);

    public static Task UntilStateAsync(this Deployment cluster, int member, string state) => cluster.UntilMetricAsync(member, LineOf(state));

    /// <summary>Writes through members until they are idle in a state, and once more. Fails if a write is acknowledged.</summary>
    public static Task RequireWithdrawalAsync(this Deployment cluster, string state, params int[] members) => Task.WhenAll(members.Select(async i =>
    {
        await cluster[i].WaitUntilAsync(state, async () =>
        {
            bool isIdle = await cluster.HasMetricAsync(i, LineOf(state));
            await cluster.RequireNoWriteAsync(i);
            return isIdle;
        }, Cancel);
        Assert.Null(await cluster.PageAsync(i, "readyz"));
    }));

    /// <summary>As <see cref="RequireWithdrawalAsync"/>, for proof that takes a quorum: the last member cannot tell it from a lag.</summary>
    public static async Task RequireMostWithdrawAsync(this Deployment cluster, string state)
    {
        await cluster.WaitUntilAsync(state, async () =>
        {
            bool[] areIdle = await Task.WhenAll(Deployment.All.Select(async i => await cluster.HasMetricAsync(i, LineOf(state))));
            await Task.WhenAll(Deployment.All.Select(cluster.RequireNoWriteAsync));
            return areIdle.Count(true) > areIdle.Length / 2;
        });
        Assert.All(await Task.WhenAll(Deployment.All.Select(async i => await cluster.PageAsync(i, "readyz"))), Assert.Null);
    }

    public static async Task RequireNoWriteAsync(this Deployment cluster, int member)
    {
        using var channel = GrpcChannel.ForAddress(cluster.ClientUrl(member));
        var put = new PutRequest { Key = ByteString.CopyFromUtf8("refused") };
        Exception? failure = await Record.ExceptionAsync(async () => await new KV.KVClient(channel).PutAsync(put, cancellationToken: Cancel));
        Assert.True(failure is RpcException, failure?.ToString() ?? $"m{member} acknowledged a write");
    }

    public static async Task RequireRecoveryAsync(this Deployment cluster, params string[] flags)
    {
        CommandResult result = await cluster.RecoverAsync([.. flags, "--yes"]);
        Assert.True(result.ExitCode == 0, result.ToString());
    }

    /// <summary>Members that stop within their first second have not seen their lineage yet.</summary>
    public static async Task UntilArchivedAsync(this Deployment cluster, params int[] members)
    {
        foreach (int member in members)
            await cluster.WaitUntilAsync($"m{member} to record its lineage", () => new(HasLineage(cluster.Volume(member))));
    }

    /// <summary>Whether a member's bookmark names its lineage in the archive.</summary>
    public static bool HasLineage(string volume)
    {
        string bookmark = Path.Combine(volume, "member", "archive");
        return File.Exists(bookmark) && File.ReadAllText(bookmark) is [not ('\n' or '!'), ..];
    }

    /// <summary>Loses two volumes, and recovers from m1. Afterwards, the founders' IDs are removed.</summary>
    public static async Task RecoverOnceAsync(this Deployment cluster)
    {
        await cluster.CountAsync(1, "any");
        await cluster.KillAsync(0, 2);
        cluster.DeleteVolumes(0, 2);
        await cluster.UntilMetricAsync(1, "etcd_server_has_leader 0");
        await cluster.RequireRecoveryAsync("--gone=m0,m2");
        await cluster.StartAsync(0, 2);
        await Task.WhenAll(Deployment.All.Select(i => cluster.UntilMetricAsync(i, "etcd_cluster_voters 3")));
    }

    public static async Task<Report> DiagnoseAsync(this Deployment cluster) => new(await CtlProgram.Own.RunAsync(
        [$"--endpoints={string.Join(',', Deployment.All.Select(cluster.ClientUrl))}", "diagnose", "-w", "json"], "", Cancel));

    private static string LineOf(string state) => $"etcd_server_state{{state=\"{state}\"}} 1";

    private static async ValueTask<bool> HasMetricAsync(this Deployment cluster, int member, string line) =>
        (await cluster.PageAsync(member, "metrics"))?.Split('\n').Contains(line) == true;
}
