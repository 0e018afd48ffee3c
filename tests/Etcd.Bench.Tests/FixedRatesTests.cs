using Etcd.Bench.Compare;
using Etcd.Bench.Load;

namespace Etcd.Bench.Tests;

/// <summary>Goal: a row "at half of etcd's maximum" is offered that. Method: made-up results of etcd, pass by pass.</summary>
public sealed class FixedRatesTests
{
    private readonly Side _etcd = new("etcd", "etcd");
    private readonly FixedRates _rates = new();

    [Fact]
    public void Each_pass_is_offered_half_of_its_own_maximum()
    {
        Reached(new Cell(WorkloadKind.Range, 100, false), 28_000, 14_000);
        Reached(new Cell(WorkloadKind.Range, 1000, false), 26_000, 16_000);
        Reached(new Cell(WorkloadKind.Stm, 1000, false), 90_000, 90_000);

        _rates.Choose(Cell.Fixed(WorkloadKind.Range), 1, _etcd, NotMeasured);
        _rates.Choose(Cell.Fixed(WorkloadKind.Range), 2, _etcd, NotMeasured);

        Assert.Equal([14_000, 8_000], _rates.Offered[WorkloadKind.Range]);
    }

    [Fact]
    public void The_maximum_is_measured_if_the_pass_has_had_no_cell_with_many_clients()
    {
        Reached(new Cell(WorkloadKind.Range, 1, false), 3_000, 3_000);
        Reached(Cell.Fixed(WorkloadKind.Range), 9_000, 9_000);
        Reached(new Cell(WorkloadKind.Range, 100, false), 28_000);

        Assert.Equal(10_000, _rates.Choose(Cell.Fixed(WorkloadKind.Range), 2, _etcd, () => 20_000));
    }

    [Fact]
    public void A_given_rate_is_offered_as_it_is()
    {
        Reached(new Cell(WorkloadKind.Put, 100, false), 28_000);

        Assert.Equal(123, _rates.Choose(Cell.Fixed(WorkloadKind.Put, 123), 1, _etcd, NotMeasured));
    }

    private static double NotMeasured() => throw new InvalidOperationException("the maximum is known");

    private void Reached(Cell cell, params double[] callsPerSecondOfPasses)
    {
        foreach (double calls in callsPerSecondOfPasses)
            _etcd.Add(cell, new Measurement(calls, 0, 0, 0, 0, 0, 0, 0));
    }
}
