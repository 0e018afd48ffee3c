using Etcd.Bench.Load;
using Etcd.Bench.Profile;

namespace Etcd.Bench.Tests;

public sealed class ProfileTurnsTests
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
        MeasuredTurns ours = Of((2100, 10), (4100, 10), (2100, 10), (4100, 10));

        Assert.Equal(0, ours.ErrorBeside(Of((200, 1), (400, 1), (200, 1), (400, 1))));
        Assert.Equal(50, ours.ErrorBeside(Of((200, 1), (400, 1), (200, 1), (200, 1))));
    }

    [Fact]
    public void A_stalled_turn_adds_its_processor_time_and_no_more()
    {
        Assert.Equal(12, Of((990, 99), (110, 1), (100, 0)).PerCall);
        Assert.Throws<LoadFailedException>(() => Of((100, 0)).PerCall);
    }

    private static MeasuredTurns Of(params (double Microseconds, double Calls)[] turns)
    {
        var measured = new MeasuredTurns();
        Array.ForEach(turns, measured.Add);
        return measured;
    }
}
