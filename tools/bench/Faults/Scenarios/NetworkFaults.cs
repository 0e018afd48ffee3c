namespace Etcd.Bench.Faults.Scenarios;

/// <summary>Partitions and packet loss between the members.</summary>
internal static class NetworkFaults
{
    public static Fault Drop(string name, string description, int victim, params string[] matches) =>
        new(name, description, victim, (cluster, cancellationToken) => DropAsync(cluster, matches, cancellationToken));

    private static async Task<string> DropAsync(FaultCluster cluster, string[] matches, CancellationToken cancellationToken)
    {
        await cluster.Network.DropAsync(matches);
        await Task.Delay(Fault.Duration, cancellationToken);
        long[] dropped = await cluster.Network.StopDroppingAsync();
        return Evidence.Require(dropped.Count(packets => packets > 0) == matches.Length, $"dropped packets: {string.Join(" + ", dropped)}");
    }
}
