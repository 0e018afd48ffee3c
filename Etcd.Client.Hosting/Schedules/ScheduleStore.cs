using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;

namespace Etcd.Client.Hosting;

/// <summary>Translates between a schedule's keys and the values of <see cref="SchedulePlanner"/>.</summary>
internal sealed class ScheduleStore(ScheduleKeys keys)
{
    // Of a transaction's 128 operations, this leaves enough for the state and 32 run keys.
    private const int HistoryWritesMax = 90;

    // Most keys are history, which would otherwise be parsed for each plan.
    private readonly ConditionalWeakTable<EtcdKeyValue, object?> _parsed = [];

    /// <exception cref="WorkBlockedException">The state is corrupt.</exception>
    public ScheduleSnapshot Read(WorkView view, EtcdLeaseId lease)
    {
        WorkJson json = WorkJson.Default;
        return new(
            view.Revision,
            view.Find(keys.State) is { } state ? Parse(state, json.ScheduleState) ?? throw new WorkBlockedException(keys.Unreadable) : null,
            view.Find(keys.State)?.Version ?? 0,
            Parse(view.Find(keys.Summary), json.ScheduleSummary),
            Parse(view.Find(keys.Pause), json.SchedulePause),
            StoredSchedule.Sorted(
                Runs(Below(view, keys.History)).Where(found => found.Key == keys.Outcome(found.Run)).Select(static found => found.Run)),
            [.. view.Leased(keys.Members).Select(key => Parse(key, json.ScheduleMember)).OfType<ScheduleMember>()],
            view.Find(keys.Member(lease)) is { } self && self.Lease == lease ? Parse(self, json.ScheduleMember) : null,
            Runs(view.Leased(keys.Runs)).ToDictionary(),
            [.. Below(view, keys.Cancels).Select(key => keys.Runs + key.Key.ToString()[keys.Cancels.Length..])],
            view.Find(keys.Trigger) is { } trigger
                ? (trigger.ModRevision, trigger.Value.ToString() == ScheduleKeys.RestoredUntimedTrigger, Parse(trigger, json.ScheduleTrigger)?.Time)
                : null);
    }

    /// <summary>
    /// Builds the transaction that stores the differences. The state is always written, because its revision also guards the
    /// summary and the history.
    /// </summary>
    public EtcdTxn Write(WorkView view, ScheduleSnapshot found, StoredSchedule wanted, ScheduleDecision decision)
    {
        WorkJson json = WorkJson.Default;
        EtcdTxn write = new EtcdTxn().If(Unchanged(view, keys.State), Unchanged(view, keys.Pause)).Then(
            EtcdOp.Put(keys.State, WorkJson.Write(wanted.State, json.ScheduleState)),
            EtcdOp.Put(keys.Summary, WorkJson.Write(wanted.Summary, json.ScheduleSummary)));
        if (wanted.Pause is { } pause && pause != found.Pause)
            write.Then(EtcdOp.Put(keys.Pause, WorkJson.Write(pause, json.SchedulePause)));
        EtcdScheduleRun[] added = [.. wanted.History.Except(found.History)];
        foreach (EtcdScheduleRun outcome in added)
            write.Then(EtcdOp.Put(keys.Outcome(outcome), WorkJson.Write(outcome, json.EtcdScheduleRun)));
        // Outcomes beyond the limit are deleted by the next write.
        foreach (string key in found.History.Select(keys.Outcome).Except(wanted.History.Select(keys.Outcome)).Take(HistoryWritesMax - added.Length))
            write.Then(EtcdOp.Delete(key));
        // A cancellation that arrives meanwhile must prevent the repeat.
        foreach (string ended in found.State?.Running.Keys.Except(wanted.State.Running.Keys) ?? [])
            write.If(Unchanged(view, keys.Cancel(ended)));
        bool hasUntimedTrigger = found.Trigger is { Time: null };
        if (decision.TakesTrigger || (decision.IsRepair && hasUntimedTrigger))
        {
            write.If(Unchanged(view, keys.Trigger))
                .Then(decision.TakesTrigger ? EtcdOp.Delete(keys.Trigger) : EtcdOp.Put(keys.Trigger, ScheduleKeys.RestoredUntimedTrigger));
        }

        return write;
    }

    private static EtcdCompare Unchanged(WorkView view, EtcdKey key) => EtcdCompare.ModRevision(key).EqualTo(view.Find(key)?.ModRevision ?? 0);

    private static IEnumerable<EtcdKeyValue> Below(WorkView view, EtcdKey prefix) => view.All.Where(key => key.Key.StartsWith(prefix));

    private IEnumerable<(string Key, EtcdScheduleRun Run)> Runs(IEnumerable<EtcdKeyValue> found) =>
        from key in found
        let run = Parse(key, WorkJson.Default.EtcdScheduleRun)
        where run is not null
        select (key.Key.ToString(), run);

    private T? Parse<T>(EtcdKeyValue? key, JsonTypeInfo<T> type)
        where T : class => key is null ? null : (T?)_parsed.GetValue(key, found => WorkJson.Read(found, type));
}
