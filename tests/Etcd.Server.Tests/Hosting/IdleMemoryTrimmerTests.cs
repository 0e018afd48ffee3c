using Etcd.Server.Hosting;

namespace Etcd.Server.Tests.Hosting;

/// <summary>A member stops for a collection only if it is idle, has something to return, and is soon done.</summary>
public sealed class IdleMemoryTrimmerTests
{
    private const long MiB = 1 << 20;

    private readonly FakeTimeProvider _clock = new();
    private HeapSizes _heap = new(AllocatedEver: 20 * MiB, Used: 5 * MiB, SmallObjects: 4 * MiB, Committed: 20 * MiB);
    private int _collections;

    [Theory]
    [InlineData(90, 180)]
    [InlineData(10, 25)]
    public void Memory_is_released_once_after_a_burst_ends(int used, int committed)
    {
        using IDisposable? freeing = Start(1000);
        _heap = _heap with { Used = used * MiB, Committed = committed * MiB };

        PassAMinute(bytesPerSecond: MiB);
        Assert.Equal(1, _collections);

        PassAMinute(bytesPerSecond: 20_000);
        Assert.Equal((2, used * MiB), (_collections, _heap.Committed));
    }

    [Theory]
    [InlineData(10, 5, 20, 1000)]
    [InlineData(300, 5, 600, 1000)]
    [InlineData(100, 80, 200, 1000)]
    [InlineData(100, 5, 200, 200)]
    public void Collection_is_skipped_for_a_small_gain_or_a_long_pause(int used, int smallObjects, int committed, int electionMilliseconds)
    {
        using IDisposable? freeing = Start(electionMilliseconds);
        _heap = _heap with { Used = used * MiB, SmallObjects = smallObjects * MiB, Committed = committed * MiB };

        PassAMinute(bytesPerSecond: 0);

        Assert.Equal(1, _collections);
    }

    private IDisposable? Start(int electionMilliseconds) =>
        new IdleMemoryTrimmer(() => _heap, Collect).Start(TimeSpan.FromMilliseconds(electionMilliseconds), _clock);

    private void Collect()
    {
        _collections++;
        _heap = _heap with { Committed = _heap.Used };
    }

    private void PassAMinute(long bytesPerSecond)
    {
        for (int second = 0; second < 60; second++)
        {
            _heap = _heap with { AllocatedEver = _heap.AllocatedEver + bytesPerSecond };
            _clock.Advance(TimeSpan.FromSeconds(1));
        }
    }
}
