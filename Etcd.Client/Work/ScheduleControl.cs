using Grpc.Core;

namespace Etcd.Client;

/// <summary>Writes an operator's requests to a schedule. Each method returns null or false if there is no such schedule.</summary>
internal static class ScheduleControl
{
    // A new trigger merges only with a pending one that is younger than this, because it would also expire with that one.
    private static readonly TimeSpan JoinedTriggerAgeMax = TimeSpan.FromDays(1);

    public static async ValueTask<bool> TriggerAsync(IEtcdClient client, string name, CancellationToken cancellation)
    {
        var keys = new ScheduleKeys(name);
        while (await ReadAsync(client, keys, cancellation).ConfigureAwait(false) is var (found, status))
        {
            // The time identifies the run, so it must differ from that of all other runs, even if this clock is slow or coarse.
            DateTimeOffset? since = WorkJson.Read(found.GetValueOrDefault(keys.Summary), WorkJson.Default.ScheduleSummary)?.Since;
            DateTimeOffset time = Enumerable.Max([Now(client), since, status.LastOccurrence])!.Value;
            // Keep the time of a pending request: a backup may contain that request, and the time identifies its run.
            if (WorkJson.Read(found.GetValueOrDefault(keys.Trigger), WorkJson.Default.ScheduleTrigger) is { } waiting
                && time - waiting.Time < JoinedTriggerAgeMax)
            {
                time = waiting.Time;
            }

            while (status.History.Concat(status.Running).Concat(status.Repeats).Any(run => run.Occurrence == time))
                time = time.AddTicks(1);
            // Compare by value, so that concurrent requests that merge with the same pending trigger do not conflict.
            EtcdCompare same = found.TryGetValue(keys.Trigger, out EtcdKeyValue? before)
                ? EtcdCompare.Value(keys.Trigger).EqualTo(before.Value)
                : Unchanged(found, keys.Trigger);
            EtcdTxn write = new EtcdTxn()
                .If(Unchanged(found, keys.State), same)
                .Then(EtcdOp.Put(keys.Trigger, WorkJson.Write(new(time), WorkJson.Default.ScheduleTrigger)));
            if ((await client.Kv.CommitAsync(write, null, cancellation).ConfigureAwait(false)).Succeeded)
                return true;
        }

        return false;
    }

    public static async ValueTask<EtcdScheduleChange?> SetPausedAsync(IEtcdClient client, string name, bool isPaused, CancellationToken cancellation)
    {
        var keys = new ScheduleKeys(name);
        while (await ReadAsync(client, keys, cancellation).ConfigureAwait(false) is var (found, _))
        {
            SchedulePause before = WorkJson.Read(found.GetValueOrDefault(keys.Pause), WorkJson.Default.SchedulePause) ?? new(false, 0);
            DateTimeOffset now = Now(client);
            // The serial must also exceed what instances remember from before a restore, which can lower the revision.
            var pause = new SchedulePause(isPaused, Math.Max(now.UtcTicks, before.Serial) + 1, before.IsPaused && !isPaused ? now : before.Ended);
            // A run may have started since the first read.
            var read = EtcdOp.Get(EtcdRange.Prefix(keys.All));
            EtcdTxn write = new EtcdTxn()
                .If(EtcdCompare.Exists(keys.State), Unchanged(found, keys.Pause))
                .Then(EtcdOp.Put(keys.Pause, WorkJson.Write(pause, WorkJson.Default.SchedulePause)), read);
            EtcdTxnResult result = await client.Kv.CommitAsync(write, null, cancellation).ConfigureAwait(false);
            if (!result.Succeeded)
                continue;
            return new() { Runs = WorkStatus.Schedules(result.ResultOf(read).Items).Single().Running };
        }

        return null;
    }

    public static async ValueTask<EtcdScheduleChange?> CancelAsync(
        IEtcdClient client, string name, DateTimeOffset? occurrence, CancellationToken cancellation)
    {
        var keys = new ScheduleKeys(name);
        while (await ReadAsync(client, keys, cancellation).ConfigureAwait(false) is var (found, status))
        {
            ScheduleState state = WorkJson.Read(found[keys.State], WorkJson.Default.ScheduleState)!;
            EtcdTxn write = new EtcdTxn().If(Unchanged(found, keys.State));
            // A run without its key has crashed, and the next instance may repeat it.
            var claims = state.Running.ToDictionary(static claim => claim.Key, static claim => claim.Value with { Result = EtcdRunResult.Unknown });
            foreach (EtcdKeyValue key in found.Values.Where(key => key.Key.StartsWith(keys.Runs)))
            {
                if (WorkJson.Read(key, WorkJson.Default.EtcdScheduleRun) is { } run)
                    claims[key.Key.ToString()] = run;
            }

            // The cancel key has no lease. Attaching the run's lease would require permission to write all of that lease's keys.
            write.Then([.. claims.Where(claim => IsMeant(claim.Value)).Select(claim => EtcdOp.Put(keys.Cancel(claim.Key), ""))]);
            EtcdScheduleRun[] runs = [.. claims.Values.Where(IsMeant)];
            EtcdScheduleRun[] repeats = [.. status.Repeats.Where(IsMeant).Select(static run => run with { Result = EtcdRunResult.Cancelled })];
            if (repeats.Length > 0)
            {
                state = state with { Repeats = [.. status.Repeats.Where(run => !IsMeant(run))] };
                write.Then(EtcdOp.Put(keys.State, WorkJson.Write(state, WorkJson.Default.ScheduleState)));
                foreach (EtcdScheduleRun repeat in repeats.DistinctBy(keys.Outcome))
                    write.Then(EtcdOp.Put(keys.Outcome(repeat), WorkJson.Write(repeat, WorkJson.Default.EtcdScheduleRun)));
            }

            if ((await client.Kv.CommitAsync(write, null, cancellation).ConfigureAwait(false)).Succeeded)
                return new() { Runs = [.. runs, .. repeats] };
        }

        return null;

        bool IsMeant(EtcdScheduleRun run) => (occurrence ?? run.Occurrence).ToUnixTimeSeconds() == run.Occurrence.ToUnixTimeSeconds();
    }

    // While the state is corrupt, instances act on no request.
    private static async ValueTask<(Dictionary<EtcdKey, EtcdKeyValue> Keys, EtcdScheduleStatus Status)?> ReadAsync(
        IEtcdClient client, ScheduleKeys keys, CancellationToken cancellation)
    {
        EtcdRangeResult found = await client.Kv.GetRangeAsync(EtcdRange.Prefix(keys.All), null, cancellation).ConfigureAwait(false);
        return WorkStatus.Schedules(found.Items).FirstOrDefault() switch
        {
            null => null,
            { Problem: { } problem } => throw new EtcdException(new Failure { Message = problem, Code = StatusCode.FailedPrecondition }),
            var status => (found.Items.ToDictionary(static key => key.Key), status),
        };
    }

    private static EtcdCompare Unchanged(Dictionary<EtcdKey, EtcdKeyValue> found, EtcdKey key) =>
        EtcdCompare.ModRevision(key).EqualTo(found.GetValueOrDefault(key)?.ModRevision ?? 0);

    private static DateTimeOffset Now(IEtcdClient client) => ((client.Leases as LeaseClient)?.Connection.Time ?? TimeProvider.System).GetUtcNow();
}
