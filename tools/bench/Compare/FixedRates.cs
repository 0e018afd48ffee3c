using Etcd.Bench.Load;

namespace Etcd.Bench.Compare;

/// <summary>
/// The calls per second that fixed-load cells offer: a given rate, or half of etcd's maximum in the same pass. The maximum of another pass would not do,
/// because the speed of a shared machine changes between them.
/// </summary>
internal sealed class FixedRates
{
    private readonly Dictionary<WorkloadKind, List<double>> _offered = [];

    /// <summary>What was chosen for each workload, pass by pass.</summary>
    public IReadOnlyDictionary<WorkloadKind, List<double>> Offered => _offered;

    /// <summary>Chooses the rate of a cell.</summary>
    /// <param name="fixedLoad">The cell.</param>
    /// <param name="pass">The pass, counted from 1.</param>
    /// <param name="etcd">The side whose maximum counts.</param>
    /// <param name="measureMaximum">Called if no cell of this pass has had many clients yet.</param>
    public double Choose(Cell fixedLoad, int pass, Side etcd, Func<double> measureMaximum)
    {
        WorkloadKind workload = fixedLoad.Workload;
        if (fixedLoad.GivenRate is not double rate)
        {
            double? maximum = etcd.Passes
                .Where(cell => cell.Key is { FixedLoad: false, Clients: > 1 } && cell.Key.Workload == workload && cell.Value.Count >= pass)
                .Max(cell => (double?)cell.Value[pass - 1].CallsPerSecond);
            rate = Math.Round((maximum ?? measureMaximum()) / 2);
        }

        _offered.TryAdd(workload, []);
        _offered[workload].Add(rate);
        return rate;
    }
}
