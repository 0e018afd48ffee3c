using Etcd.Bench.Load;
using Etcd.Bench.Profile;

namespace Etcd.Bench.Tests;

public sealed class ProfileTurnsTests
{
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
