namespace Etcd.ClusterKit;

/// <summary>The writes that a client has seen acknowledged, under one prefix.</summary>
internal sealed class Ledger(string prefix)
{
    private int _batches;
    private int _acknowledged;

    public async Task WriteAsync(Deployment cluster, int member, int count)
    {
        await cluster.PutAsync(member, $"{prefix}/{_batches++}", count);
        _acknowledged += count;
    }

    public async Task RequireAllAsync(Deployment cluster, params int[] members)
    {
        foreach (int member in members)
            Assert.Equal(_acknowledged, await cluster.CountAsync(member, prefix));
    }

    public async Task RequireNoneAsync(Deployment cluster, int member) => Assert.Equal(0, await cluster.CountAsync(member, prefix));
}
