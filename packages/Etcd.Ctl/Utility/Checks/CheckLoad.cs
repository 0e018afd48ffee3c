namespace Etcd.Ctl.Utility.Checks;

/// <summary>The workload sizes of the checks, with the numbers and names of etcd's etcdctl (check.go).</summary>
/// <param name="WritesPerSecond">The write rate of <c>check perf</c>, which runs for a minute.</param>
/// <param name="Clients">How many connections write.</param>
/// <param name="Keys">The number of keys that <c>check datascale</c> writes.</param>
internal sealed record CheckLoad(int WritesPerSecond, int Clients, int Keys)
{
    /// <summary>The workload for a value of --load; null if the value is unknown.</summary>
    public static CheckLoad? Find(string name) => name switch
    {
        "s" or "small" => new(150, 50, 10_000),
        "m" or "medium" => new(1000, 200, 100_000),
        "l" or "large" => new(8000, 500, 1_000_000),
        "xl" or "xLarge" => new(15_000, 1000, 3_000_000),
        _ => null,
    };
}
