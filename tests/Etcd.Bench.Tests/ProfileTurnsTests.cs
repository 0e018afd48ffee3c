using Etcd.Bench.Load;
using Etcd.Bench.Profile;

namespace Etcd.Bench.Tests;

public sealed class ProfileTurnsTests
{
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
