using System.Threading.Channels;
using Etcd.Server.Hosting;

namespace Etcd.Server.Tests.Hosting;

public sealed class TickerTests
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(5);

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Fact]
    public async Task Ticks_need_no_pool_and_their_thread_ends_with_the_ticker()
    {
        var ticks = Channel.CreateUnbounded<Thread>();
        var threads = new HashSet<Thread>();
        await using (Ticker.Start("test", () => ticks.Writer.TryWrite(Thread.CurrentThread), Interval, TimeProvider.System))
        {
            for (int i = 0; i < 5; i++)
                threads.Add(await ticks.Reader.ReadAsync(Cancel).AsTask().WaitAsync(Patience, Cancel));
        }

        Assert.False(Assert.Single(threads).IsAlive);
    }
}
