using System.Diagnostics;

namespace Etcd.Bench.Faults;

/// <summary>Waits for a cluster to reach a state.</summary>
internal static class Polling
{
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    /// <summary>Returns false if the condition does not hold in time.</summary>
    public static async Task<bool> UntilAsync(Func<Task<bool>> condition, CancellationToken cancellationToken)
    {
        for (var elapsed = Stopwatch.StartNew(); elapsed.Elapsed < Timeout;)
        {
            if (await condition())
                return true;
            await Task.Delay(Interval, cancellationToken);
        }

        return false;
    }
}
