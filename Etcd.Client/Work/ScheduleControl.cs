namespace Etcd.Client;

/// <summary>Writes an operator's requests to a schedule. Each method returns null if there is no such schedule.</summary>
internal static class ScheduleControl
{
    public static async ValueTask<EtcdScheduleChange?> SetPausedAsync(IEtcdClient client, string name, bool isPaused, CancellationToken cancellation)
    {
        var keys = new ScheduleKeys(name);
        while (true)
        {
            EtcdRangeResult found = await client.Kv.GetRangeAsync(EtcdRange.Prefix(keys.All), null, cancellation).ConfigureAwait(false);
            if (!found.Items.Any(key => key.Key == keys.State))
                return null;
            EtcdKeyValue? stored = found.Items.FirstOrDefault(key => key.Key == keys.Pause);
            SchedulePause before = WorkJson.Read(stored, WorkJson.Default.SchedulePause) ?? new(false, 0);
            DateTimeOffset now = ((client.Leases as LeaseClient)?.Connection.Time ?? TimeProvider.System).GetUtcNow();
            // The serial must also exceed what instances remember from before a restore, which can lower the revision.
            var pause = new SchedulePause(isPaused, Math.Max(now.UtcTicks, before.Serial) + 1, before.IsPaused && !isPaused ? now : before.Ended);
            // A run may have started since the first read.
            var read = EtcdOp.Get(EtcdRange.Prefix(keys.All));
            EtcdTxn write = new EtcdTxn()
                .If(EtcdCompare.Exists(keys.State), EtcdCompare.ModRevision(keys.Pause).EqualTo(stored?.ModRevision ?? 0))
                .Then(EtcdOp.Put(keys.Pause, WorkJson.Write(pause, WorkJson.Default.SchedulePause)), read);
            EtcdTxnResult result = await client.Kv.CommitAsync(write, null, cancellation).ConfigureAwait(false);
            if (!result.Succeeded)
                continue;
            EtcdScheduleStatus status = WorkStatus.Schedules(result.ResultOf(read).Items).Single();
            return new() { Runs = status.Running, IgnoredBy = isPaused ? status.OutdatedInstances : [] };
        }
    }

    public static async ValueTask<EtcdScheduleChange?> CancelAsync(
        IEtcdClient client, string name, DateTimeOffset? occurrence, CancellationToken cancellation)
    {
        var keys = new ScheduleKeys(name);
        EtcdRangeResult found = await client.Kv.GetRangeAsync(EtcdRange.Prefix(keys.All), null, cancellation).ConfigureAwait(false);
        if (WorkStatus.Schedules(found.Items).FirstOrDefault() is not { } status)
            return null;
        List<EtcdScheduleRun> runs = [];
        foreach (EtcdKeyValue key in found.Items.Where(key => key.Key.StartsWith(keys.Runs)))
        {
            if (WorkJson.Read(key, WorkJson.Default.EtcdScheduleRun) is not { } run
                || (occurrence ?? run.Occurrence).ToUnixTimeSeconds() != run.Occurrence.ToUnixTimeSeconds())
            {
                continue;
            }

            // Not on the run's lease, which would need permission to write all of that lease's keys.
            EtcdTxn request = new EtcdTxn().If(EtcdCompare.Exists(key.Key)).Then(EtcdOp.Put(keys.Cancel(key.Key.ToString()), ""));
            if ((await client.Kv.CommitAsync(request, null, cancellation).ConfigureAwait(false)).Succeeded)
                runs.Add(run);
        }

        return new() { Runs = runs, IgnoredBy = [.. status.OutdatedInstances.Intersect(runs.Select(static run => run.Instance))] };
    }
}
