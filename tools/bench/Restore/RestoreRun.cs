using System.Diagnostics;
using Etcd.Bench.Compare;
using Etcd.Bench.Load;
using Etcd.Client;
using Etcd.Protocol.Etcdserverpb;
using Grpc.Core;

namespace Etcd.Bench.Restore;

/// <summary>Fills a cluster, saves a snapshot, and has the running cluster go back to it.</summary>
internal sealed class RestoreRun(RunningServer server, int keys, string file)
{
    private static readonly TimeSpan Baseline = TimeSpan.FromSeconds(5);

    public async Task<RestoreFigures> RunAsync(CancellationToken stop)
    {
        RestoreLoad.Fill(server, keys, stop);
        await using EtcdClient client = RestoreLoad.Connect(server);
        CallInvoker calls = client.CreateCallInvoker();
        await client.Kv.PutAsync(RestoreLoad.Marker, "saved", cancellationToken: stop).ConfigureAwait(false);
        await SaveAsync(calls, stop).ConfigureAwait(false);
        await client.Kv.PutAsync(RestoreLoad.Marker, "later", cancellationToken: stop).ConfigureAwait(false);
        long memory = MostMemory();
        LatencyHistogram before = await RestoreLoad.PutDuringAsync(client, () => Task.Delay(Baseline, stop), stop).ConfigureAwait(false);

        EtcdPreparedRestore? prepared = null;
        double preparing = 0;
        LatencyHistogram prepare = await RestoreLoad.PutDuringAsync(client, async () => (prepared, preparing) = await TimeAsync(() => PrepareAsync(client, stop)).ConfigureAwait(false), stop).ConfigureAwait(false);
        double switching = 0;
        LatencyHistogram change = await RestoreLoad.PutDuringAsync(client, async () =>
        {
            Task call = prepared!.SwitchExactAsync(cancellationToken: stop).AsTask();
            (_, switching) = await TimeAsync(() => UntilRestoredAsync(client, call, stop)).ConfigureAwait(false);
            await call.ConfigureAwait(false);
            await Task.Delay(Baseline, stop).ConfigureAwait(false);
        }, stop).ConfigureAwait(false);
        return new RestoreFigures(new FileInfo(file).Length, preparing, switching, memory, MostMemory(), before, prepare, change);
    }

    private static async Task<(T Result, double Seconds)> TimeAsync<T>(Func<Task<T>> work)
    {
        long began = Stopwatch.GetTimestamp();
        T result = await work().ConfigureAwait(false);
        return (result, Stopwatch.GetElapsedTime(began).TotalSeconds);
    }

    // The call outlasts the switch, because it then searches the restored keys for schedules.
    private async Task<bool> UntilRestoredAsync(EtcdClient client, Task call, CancellationToken stop)
    {
        while (!call.IsCompleted)
        {
            if ((await client.Kv.GetAsync(RestoreLoad.Marker, cancellationToken: stop).ConfigureAwait(false))?.Value.ToString() == "saved")
                return true;
        }

        await call.ConfigureAwait(false);
        EtcdKeyValue? found = await client.Kv.GetAsync(RestoreLoad.Marker, cancellationToken: stop).ConfigureAwait(false);
        return found?.Value.ToString() == "saved" ? true : throw server.Explain("the first read after the switch does not show the restored state");
    }

    private async Task SaveAsync(CallInvoker calls, CancellationToken stop)
    {
        using FileStream target = File.Create(file);
        using AsyncServerStreamingCall<SnapshotResponse> call = new Maintenance.MaintenanceClient(calls).Snapshot(new SnapshotRequest(), cancellationToken: stop);
        await foreach (SnapshotResponse piece in call.ResponseStream.ReadAllAsync(stop).ConfigureAwait(false))
            await target.WriteAsync(piece.Blob.Memory, stop).ConfigureAwait(false);
    }

    private async Task<EtcdPreparedRestore> PrepareAsync(EtcdClient client, CancellationToken stop)
    {
        using FileStream source = File.OpenRead(file);
        EtcdPreparedRestore prepared = await client.Maintenance.PrepareRestoreAsync(source, cancellationToken: stop).ConfigureAwait(false);
        return prepared.KeyCount > keys ? prepared : throw server.Explain($"the snapshot has {prepared.KeyCount} keys, not more than {keys}");
    }

    private long MostMemory() => server.ProcessIds.Max(ProcessFacts.MostResidentBytes);
}
