using Etcd.Bench.Compare;
using Etcd.Bench.Load;

namespace Etcd.Bench.Failover;

/// <summary>What one side's cluster did.</summary>
/// <param name="Side">The side.</param>
/// <param name="Puts">The puts before the first kill, by the number of clients.</param>
/// <param name="Outages">The time without a working leader after each kill.</param>
internal sealed record FailoverFigures(Side Side, IReadOnlyList<(int Clients, LoadResult Puts)> Puts, IReadOnlyList<Outage> Outages);

/// <summary>The time without a working leader after a kill.</summary>
/// <param name="Milliseconds">From the kill to the next acknowledged put.</param>
/// <param name="Elections">The terms that began. After a split vote, there is more than one.</param>
internal sealed record Outage(double Milliseconds, int Elections);
