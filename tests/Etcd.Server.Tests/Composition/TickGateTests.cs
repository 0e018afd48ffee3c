using Etcd.Server.Composition;

namespace Etcd.Server.Tests.Composition;

/// <summary>A tick that takes longer than the time to the next one. Method: ticks that wait for the test, each on a thread of its own.</summary>
public sealed class TickGateTests
{
    private readonly TickGate _gate = new();

    [Fact]
    public void A_tick_that_still_runs_does_not_run_twice()
    {
        using var entered = new ManualResetEventSlim();
        using var leave = new ManualResetEventSlim();
        int ran = 0;
        var slow = new Thread(() => _gate.Run(() =>
        {
            ran++;
            entered.Set();
            leave.Wait();
        }));
        slow.Start();
        entered.Wait(TestContext.Current.CancellationToken);

        // It returns, and so it neither runs nor waits.
        _gate.Run(() => ran++);

        Assert.Equal(1, ran);
        leave.Set();
        slow.Join();
        _gate.Run(() => ran++);
        Assert.Equal(2, ran);
    }

    [Fact]
    public void Failed_tick_does_not_block_the_next_one()
    {
        Assert.Throws<InvalidOperationException>(() => _gate.Run(() => throw new InvalidOperationException("the tick's own")));
        bool ran = false;

        _gate.Run(() => ran = true);

        Assert.True(ran);
    }
}
