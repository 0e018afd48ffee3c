namespace Etcd.Bench.Profile;

/// <summary>CPU microseconds per call, or per second when idle, summed over all members.</summary>
/// <param name="Title">The workload.</param>
/// <param name="Steps">Our server's time, by step.</param>
/// <param name="Etcd">etcd's total; null if it was not measured.</param>
internal sealed record LoadProfile(string Title, Dictionary<ServerStep, double> Steps, double? Etcd)
{
    public double Total => Steps.Values.Sum();
}
