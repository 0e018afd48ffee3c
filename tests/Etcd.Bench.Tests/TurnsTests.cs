using Etcd.Bench.Profile;

namespace Etcd.Bench.Tests;

public sealed class TurnsTests
{
    [Fact]
    public void Each_server_has_each_turn_once_and_follows_every_other()
    {
        var taken = new List<(int Turn, char Server)>();

        Turns.Take(40 * Turns.Length, "abc".Select<char, Action<int>>(server => turn => taken.Add((turn, server))));

        Assert.Equal(Enumerable.Range(0, 40).SelectMany(turn => "abc".Select(server => (turn, server))), taken.Chunk(3).SelectMany(turn => turn.Order()));
        Assert.Equal(6, taken.Zip(taken.Skip(1), (a, b) => (First: a.Server, Next: b.Server)).Where(pair => pair.First != pair.Next).Distinct().Count());
    }

    [Fact]
    public void Only_what_slows_one_server_makes_their_difference_uncertain()
    {
        Assert.Equal(0, Turns.ErrorOfDifference([210, 410, 210, 410], [200, 400, 200, 400]));
        Assert.Equal(50, Turns.ErrorOfDifference([210, 410, 210, 410], [200, 400, 200, 200]));
    }
}
