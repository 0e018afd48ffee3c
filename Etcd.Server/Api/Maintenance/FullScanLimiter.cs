namespace Etcd.Server.Api.Maintenance;

/// <summary>
/// Limits the concurrency of calls that read every record. Each keeps a CPU busy, for seconds on a large store. All members in this
/// process share the limit.
/// </summary>
internal static class FullScanLimiter
{
    private static readonly SemaphoreSlim Slots = new(Math.Max(2, Environment.ProcessorCount / 2));

    /// <summary>Waits for a slot, then runs the read.</summary>
    /// <param name="read">The call's work.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    public static async Task<T> RunAsync<T>(Func<Task<T>> read, CancellationToken cancellation)
    {
        await Slots.WaitAsync(cancellation);
        try
        {
            return await read();
        }
        finally
        {
            Slots.Release();
        }
    }
}
