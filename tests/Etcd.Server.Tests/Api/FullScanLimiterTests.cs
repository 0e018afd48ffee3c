using System.Collections.Concurrent;
using Etcd.Server.Api.Maintenance;

namespace Etcd.Server.Tests.Api;

/// <summary>Calls that read every record leave processors to the others.</summary>
public sealed class FullScanLimiterTests
{
    [Fact]
    public async Task Only_a_few_run_at_once_and_all_are_answered()
    {
        int running = 0;
        var seen = new ConcurrentBag<int>();
        IEnumerable<Task<int>> calls = Enumerable.Range(0, 50).Select(i => FullScanLimiter.RunAsync(
            async () =>
            {
                seen.Add(Interlocked.Increment(ref running));
                await Task.Yield();
                Interlocked.Decrement(ref running);
                return i;
            },
            TestContext.Current.CancellationToken));
        Assert.Equal(Enumerable.Range(0, 50), await Task.WhenAll(calls));
        Assert.InRange(seen.Max(), 1, Math.Max(2, Environment.ProcessorCount / 2));
    }

    [Fact]
    public async Task Failed_call_releases_its_slot()
    {
        for (int i = 0; i < 100; i++)
            await Assert.ThrowsAsync<IOException>(() => FullScanLimiter.RunAsync<int>(static () => throw new IOException(), TestContext.Current.CancellationToken));
    }
}
