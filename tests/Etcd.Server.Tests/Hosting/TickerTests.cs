using Etcd.Server.Hosting;

namespace Etcd.Server.Tests.Hosting;

public sealed class TickerTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Ticks_go_on_while_one_is_held_up()
    {
        CancellationToken cancel = TestContext.Current.CancellationToken;
        using var others = new SemaphoreSlim(0);
        var wentOn = new TaskCompletionSource<bool>(TaskCreationOptions.RunContinuationsAsynchronously);
        int holds = 0;
        await using IAsyncDisposable ticker = Ticker.Start("test", Tick, TimeSpan.FromMilliseconds(5), TimeProvider.System);

        Assert.True(await wentOn.Task.WaitAsync(2 * Patience, cancel));

        void Tick()
        {
            if (!Thread.CurrentThread.IsThreadPoolThread && Interlocked.Exchange(ref holds, 1) == 0)
                wentOn.SetResult(Enumerable.Range(0, 5).All(_ => others.Wait(Patience, CancellationToken.None)));
            else if (Volatile.Read(ref holds) == 1)
                others.Release();
        }
    }
}
