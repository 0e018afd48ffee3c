namespace Etcd.Server.Composition;

/// <summary>
/// Runs one tick at a time. A timer does not wait for its last tick, and a tick may take longer than the interval. An overlapping tick is skipped;
/// the next one reads the same clock. Any thread.
/// </summary>
internal sealed class TickGate
{
    private int _inside;

    /// <summary>Runs a tick, unless one is running.</summary>
    public void Run(Action tick)
    {
        if (Interlocked.Exchange(ref _inside, 1) != 0)
            return;

        try
        {
            tick();
        }
        finally
        {
            Volatile.Write(ref _inside, 0);
        }
    }
}
