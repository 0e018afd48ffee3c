using Etcd.Bench.Compare;
using Etcd.Bench.Load;

namespace Etcd.Bench.Tests;

/// <summary>Goal: a load that is measured in turns gives the figures of all its calls. Method: small inputs worked out by hand.</summary>
public sealed class InterleavedRunTests
{
    [Theory]
    [InlineData(1, false, 4, 4)]
    [InlineData(1, false, 2.5, 2)]
    [InlineData(1, false, 0.1, 1)]
    [InlineData(1000, true, 4, 1)]
    [InlineData(100, false, 4, 1)]
    public void A_lone_client_takes_turns_of_a_second_and_the_time_of_other_loads_is_not_divided(int clients, bool isFixed, double seconds, int turns) =>
        Assert.Equal(turns, new Cell(WorkloadKind.Put, clients, isFixed).Turns(TimeSpan.FromSeconds(seconds)));

    [Fact]
    public void Each_server_has_each_turn_once_and_follows_every_other()
    {
        var taken = new List<(int Turn, char Server)>();

        Turns.Take(40, [.. "abc".Select<char, Action<int>>(server => turn => taken.Add((turn, server)))]);

        Assert.Equal(Enumerable.Range(0, 40).SelectMany(turn => "abc".Select(server => (turn, server))), taken.Chunk(3).SelectMany(turn => turn.Order()));
        Assert.Equal(6, taken.Zip(taken.Skip(1), (a, b) => (First: a.Server, Next: b.Server)).Where(pair => pair.First != pair.Next).Distinct().Count());
    }

    [Fact]
    public void With_a_single_turn_in_each_pass_each_server_gets_each_place()
    {
        var taken = new List<char>();

        for (int pass = 1; pass <= 3; pass++)
            Turns.Take(1, [.. "abc".Select<char, Action<int>>(server => _ => taken.Add(server))], pass);

        Assert.Equal(9, taken.Select((server, i) => (server, Place: i % 3)).Distinct().Count());
    }

    [Fact]
    public void A_slow_turn_counts_in_full()
    {
        LoadResult slow = Turn(seconds: 2, calls: 2, nanoseconds: 200, otherShare: 0.5);
        slow.Errors.Add("timeout");

        var sum = LoadResult.Sum([Turn(1, 49, 10, 0), slow, Turn(1, 49, 10, 0)]);

        Assert.Equal((25.0, 300.0, 30.0), (sum.CallsPerSecond, sum.ServerMicrosecondsPerCall, sum.GeneratorMicrosecondsPerCall));
        Assert.Equal((10, 200), (sum.Latency.Percentile(50), sum.Latency.Percentile(99)));
        Assert.Equal((1, 0.25), (sum.Errors.Total, Math.Round(sum.OtherCpuShare, 5)));
    }

    private static LoadResult Turn(int seconds, int calls, long nanoseconds, double otherShare)
    {
        var latency = new LatencyHistogram();
        for (int i = 0; i < calls; i++)
            latency.Record(nanoseconds);

        return new LoadResult
        {
            Elapsed = TimeSpan.FromSeconds(seconds),
            Latency = latency,
            Errors = new ErrorTally(),
            GeneratorCpu = TimeSpan.FromMilliseconds(1),
            ServerCpu = TimeSpan.FromMilliseconds(10),
            OtherCpuShare = otherShare,
        };
    }
}
