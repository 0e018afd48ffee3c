namespace Etcd.Bench.Tests;

/// <summary>Goal: a machine that changes its speed does not change the reported cost of a token. Method: rounds with known ratios.</summary>
public sealed class TokensTests
{
    [Fact]
    public void Ratios_are_taken_within_each_round() =>
        Assert.Equal("1.050 (1.020 to 1.100)", TokensCommand.Ratio([300, 210, 55, 408, 90], [100, 200, 50, 400, 100]));

    [Fact]
    public void Quartiles_between_two_rounds_are_interpolated() =>
        Assert.Equal("1.500 (1.250 to 1.750)", TokensCommand.Ratio([10, 20], [10, 10]));
}
