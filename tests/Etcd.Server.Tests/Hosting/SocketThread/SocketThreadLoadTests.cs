using Etcd.Server.Hosting.SocketThread;
using Etcd.TestKit;

namespace Etcd.Server.Tests.Hosting.SocketThread;

/// <summary>Goal: the socket thread serves small loads, and hardly ever one that the pool serves faster. Method: its work on a fake clock.</summary>
public sealed class SocketThreadLoadTests
{
    private readonly FakeTimeProvider _clock = new();
    private readonly SocketThreadLoad _load;
    private long? _sleeps = 0;

    public SocketThreadLoadTests() => _load = new SocketThreadLoad(_clock, () => _sleeps);

    [Theory]
    [InlineData(40, 20_000, 1, true)]
    [InlineData(40, 20, 1, true)]
    [InlineData(100, 100, 7, true)]
    public void Small_load_stays_on_the_socket_thread(int workMicroseconds, int pauseMicroseconds, int calls, bool sleeps) =>
        Assert.Equal(1, ShareServed(workMicroseconds, pauseMicroseconds, calls, sleeps));

    [Theory]
    [InlineData(1000, 50, 1, true)]
    [InlineData(30, 10, 1, false)]
    [InlineData(100, 100, 10, true)]
    public void A_large_load_goes_to_the_pool(int workMicroseconds, int pauseMicroseconds, int calls, bool sleeps) =>
        Assert.InRange(ShareServed(workMicroseconds, pauseMicroseconds, calls, sleeps), 0, 0.04);

    [Fact]
    public void With_peers_fewer_calls_are_a_large_load()
    {
        Assert.Equal(1, ShareServed(100, 100, 2, sleeps: true, hasPeers: true));
        Assert.InRange(ShareServed(100, 100, 4, sleeps: true, hasPeers: true), 0, 0.04);
    }

    [Fact]
    public void Sleeps_that_are_not_known_do_not_count()
    {
        _sleeps = null;
        Assert.Equal(1, ShareServed(30, 10, 1, sleeps: false));
    }

    [Fact]
    public void Socket_thread_resumes_after_a_large_load_and_pauses_briefly_after_a_short_burst()
    {
        ShareServed(1000, 0, 1, sleeps: false);
        _clock.Advance(SocketThreadLoad.BackoffMax);
        Assert.InRange(ShareServed(40, 1000, 1, sleeps: true), 0.8, 1);

        Work(100_000);
        Assert.False(_load.IsLightAt(_load.Now));
        _clock.Advance(SocketThreadLoad.Interval);
        Assert.True(_load.IsLightAt(_load.Now));
    }

    [Fact]
    public void Pauses_grow_although_connections_return_slowly()
    {
        for (int round = 0; round < 10; round++)
        {
            _clock.Advance(SocketThreadLoad.BackoffMax);
            for (int interval = 0; interval < 8; interval++)
            {
                _load.CountReturn();
                _clock.Advance(SocketThreadLoad.Interval);
                Work(10);
            }

            Work(100_000);
        }

        _clock.Advance(SocketThreadLoad.BackoffMax / 2);
        Assert.False(_load.IsLightAt(_load.Now));
    }

    /// <summary>The share of three seconds in which the socket thread serves a steady load.</summary>
    private double ShareServed(int workMicroseconds, int pauseMicroseconds, int calls, bool sleeps, bool hasPeers = false)
    {
        int all = 0, served = 0;
        for (TimeSpan end = _clock.Elapsed + TimeSpan.FromSeconds(3); _clock.Elapsed < end; all++)
        {
            _clock.Advance(TimeSpan.FromMicroseconds(pauseMicroseconds));
            _sleeps += sleeps ? 1 : 0;
            if (!_load.IsLightAt(_load.Now))
            {
                _clock.Advance(TimeSpan.FromMicroseconds(workMicroseconds));
                continue;
            }

            served++;
            for (int call = 0; call < calls; call++)
                _load.CountCall(hasPeers);

            Work(workMicroseconds);
        }

        return (double)served / all;
    }

    private void Work(int microseconds)
    {
        long began = _load.Now;
        _clock.Advance(TimeSpan.FromMicroseconds(microseconds));
        _load.CountWork(began);
    }
}
