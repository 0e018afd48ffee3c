namespace Etcd.Bench.Tests;

/// <summary>Goal: the ratio compares what each setup adds, and one slow start does not change it. Method: starts with known times.</summary>
public sealed class StartupTests
{
    [Fact]
    public void Ratios_leave_out_the_empty_application()
    {
        (string Setup, int Ms)[] times = [("nothing", 200), ("dotnet-etcd", 400), ("plain", 500), ("plain", 9000), ("plain", 490), ("reports", 700)];

        IEnumerable<string> rows = StartupCommand.Rows(10, times.ToLookup(t => t.Setup, t => new StartupCommand.Start(t.Setup, t.Ms, 1, 2, 3)));

        Assert.Contains("| 10 | plain | 500 | 300 | 1.50 | 1 | 2 | 3 |", rows);
    }
}
