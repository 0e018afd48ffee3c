using Etcd.Client;

namespace Etcd.LockWorker;

/// <summary>
/// A service for the deployment tests. It holds a lock, and writes, reads and watches a key, printing a line for each round. Any failed call,
/// missed event or lost lock ends the process.
/// </summary>
internal static class SteadyWorker
{
    public static async Task RunAsync(string name, string connectionString)
    {
        await using var client = new EtcdClient(connectionString);
        await using var locks = new EtcdLocks(client);
        await using EtcdLock held = await locks.AcquireAsync($"Orders/{name}");
        string key = $"orders/{name}";
        await using IAsyncEnumerator<EtcdWatchBatch> batches =
            client.Watch.WatchAsync(key, new EtcdWatchOptions { StartRevision = held.FencingRevision }, held.LostToken).GetAsyncEnumerator();
        using var pace = new PeriodicTimer(TimeSpan.FromMilliseconds(100));
        for (long round = 1; await pace.WaitForNextTickAsync(held.LostToken); round++)
        {
            await client.Kv.PutAsync(key, "value");
            if ((await client.Kv.GetAsync(key))?.Version != round)
                throw new InvalidOperationException($"Write {round} was lost or repeated.");
            if (!await batches.MoveNextAsync() || batches.Current.Events is not [var change] || change.KeyValue.Version != round)
                throw new InvalidOperationException($"The watch missed write {round}.");
            Console.WriteLine(round);
        }
    }
}
