using Etcd.Client;

namespace Etcd.Configuration.Rollouts;

/// <summary>A watch that starts again after any failure. It misses the events in between, and marks each start with an empty batch.</summary>
internal static class RetriedWatch
{
    public static async Task RunAsync(
        IEtcdClient client, EtcdRange range, Action<EtcdWatchBatch> onBatch, Action<EtcdException> onFailure, TimeProvider clock, CancellationToken cancellation)
    {
        var options = new EtcdWatchOptions { ReportCreated = true };
        for (int failures = 1; ; failures++)
        {
            try
            {
                await foreach (EtcdWatchBatch batch in client.Watch.WatchAsync(range, options, cancellation).ConfigureAwait(false))
                {
                    failures = 1;
                    onBatch(batch);
                }
            }
            catch (EtcdException e)
            {
                onFailure(e);
            }

            await Task.Delay(Backoff.Default.After(failures), clock, cancellation).ConfigureAwait(false);
        }
    }
}
