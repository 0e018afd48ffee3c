using Etcd.Bench.Shares;

namespace Etcd.Bench.Tests;

/// <summary>Goal: a row of the fair shares sweep states whether the writers' loss has paid. Method: figures worked out by hand.</summary>
public sealed class FairShareSweepTests
{
    [Theory]
    [InlineData(750, 100, "| 75% | 0 / 2 | 100 / 100 | 300 / 400 | met |")]
    [InlineData(740, 51, "| 74% | 0 / 2 | 100 / 51 | 300 / 400 | missed |")]
    [InlineData(100, 50, "| 10% | 0 / 2 | 100 / 50 | 300 / 400 | met |")]
    public void Writers_may_lose_over_a_quarter_only_if_the_latency_halves(int putsPerSecond, int milliseconds, string cells)
    {
        var without = new PeriodFigures(1000, 0, TimeSpan.FromMilliseconds(100), TimeSpan.FromMilliseconds(300));
        var with = new PeriodFigures(putsPerSecond, 2, TimeSpan.FromMilliseconds(milliseconds), TimeSpan.FromMilliseconds(400));

        Assert.Equal($"| 30 | 256 | 200 | 1000 {cells} 1.50 |", new SharesFigures(new SharesPoint(30, 256, 200), without, with, "1.50").Row);
    }
}
