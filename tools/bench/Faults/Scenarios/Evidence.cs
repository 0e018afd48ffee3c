using Etcd.Bench.Load;

namespace Etcd.Bench.Faults.Scenarios;

/// <summary>Keeps a run whose fault had no effect from passing as a good result.</summary>
internal static class Evidence
{
    public static string Require(bool tookEffect, string observation) =>
        tookEffect ? observation : throw new LoadFailedException($"the fault did not take effect ({observation})");
}
