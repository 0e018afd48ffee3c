namespace Etcd.Bench.Store.Large;

/// <summary>The options of <c>store --gigabytes</c>.</summary>
/// <param name="Gigabytes">The total size of all values, including history, in units of 10^9 bytes.</param>
/// <param name="Members">The size of the cluster.</param>
/// <param name="Steps">Some of <see cref="LargeRun.StepNames"/>.</param>
internal sealed record LargeOptions(double Gigabytes, int Members, IReadOnlyList<string> Steps);
