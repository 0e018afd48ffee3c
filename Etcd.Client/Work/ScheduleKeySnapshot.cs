namespace Etcd.Client;

/// <summary>
/// A schedule's keys at one revision, with the rules for merging the keys saved before a restore into the keys found after it.
/// Found keys with a revision above <c>switched</c> were written after the restore. The restored snapshot can be the newer
/// side, for example when it fills a new cluster.
/// </summary>
internal sealed class ScheduleKeySnapshot(SchedulePrefix folder, IReadOnlyList<EtcdKeyValue> keys)
{
    public ScheduleState? State => WorkJson.Read(Find(folder.State), WorkJson.Default.ScheduleState);

    public SchedulePause Pause => WorkJson.Read(Find(folder.Pause), WorkJson.Default.SchedulePause) ?? new(false, 0);

    private ScheduleSummary? Summary => WorkJson.Read(Find(folder.Summary), WorkJson.Default.ScheduleSummary);

    private IEnumerable<EtcdKeyValue> History => keys.Where(key => key.Key.StartsWith(folder.History));

    private IEnumerable<EtcdScheduleRun> Outcomes =>
        History.Select(static key => WorkJson.Read(key, WorkJson.Default.EtcdScheduleRun)).OfType<EtcdScheduleRun>();

    private DateTimeOffset? LastTriggered => State is { } state
        ? Outcomes.Concat(state.Running.Values).Append(state.LastRun)
            .Where(static run => run is { IsTriggered: true }).Max(static run => run?.Started)
        : null;

    public EtcdTxn IfUnchanged() =>
        new EtcdTxn()
            .If([.. new[] { folder.State, folder.Pause, folder.Trigger }.Select(key => EtcdCompare.ModRevision(key).EqualTo(RevisionOf(key)))]);

    public IEnumerable<EtcdOp> WriteOver(ScheduleKeySnapshot found, long switched)
    {
        int order = OrderTo(found);
        bool isRewound = order > 0 || (order == 0 && found.RevisionOf(folder.State) <= switched);
        // Write back only the newest history. Only instances trim it, so repeated restores would otherwise exceed the size of a
        // transaction.
        IEnumerable<EtcdKeyValue> olderHistory = History.SkipLast(ScheduleKeys.HistoryMax);
        foreach (EtcdKeyValue key in keys.Where(key => key.Lease.IsNone && key.Key != folder.Trigger).Except(olderHistory))
        {
            if (key.Key == folder.Pause ? Pause.Serial > found.Pause.Serial : isRewound)
                yield return EtcdOp.Put(key.Key, key.Value);
        }

        if (found.RevisionOf(folder.Trigger) > switched)
            yield break;
        bool isAnswered = found.RevisionOf(folder.State) > switched && Nullable.Compare(found.LastTriggered, LastTriggered) > 0;
        if (Find(folder.Trigger) is { } trigger && !isAnswered)
            yield return EtcdOp.Put(folder.Trigger, trigger.Value.Length == 0 ? ScheduleKeys.RestoredUntimedTrigger : trigger.Value);
        else if (order >= 0)
            yield return EtcdOp.Delete(folder.Trigger);
    }

    /// <summary>Whether the merged keys have this saved state, or a state that instances have advanced from it.</summary>
    public bool IsKeptIn(ScheduleKeySnapshot found, long switched) =>
        OrderTo(found) >= 0 || (found.RevisionOf(folder.State) > switched && found.Summary?.Since == Summary?.Since);

    /// <summary>
    /// Whether these saved records begin after the restored snapshot ends. An instance may have replaced the snapshot's state by
    /// now, but it keeps the snapshot's history.
    /// </summary>
    public bool BeginsAfter(ScheduleKeySnapshot found) => Summary?.Since is { } since
        && (found.State?.Next < since
            || (History.Count() < ScheduleKeys.HistoryMax && found.Outcomes.Except(Outcomes).Any(run => run.Started < since)));

    // The state is written because its revision guards the summary.
    public IEnumerable<EtcdOp> MarkRestored(DateTimeOffset now) => State is null ? [] :
    [
        EtcdOp.Put(folder.State, Find(folder.State)!.Value),
        EtcdOp.Put(folder.Summary, WorkJson.Write((Summary ?? new(now)) with { Restored = now }, WorkJson.Default.ScheduleSummary)),
    ];

    private int OrderTo(ScheduleKeySnapshot other) => Nullable.Compare(State?.Last, other.State?.Last);

    private EtcdKeyValue? Find(EtcdKey name) => keys.FirstOrDefault(key => key.Key == name);

    private long RevisionOf(EtcdKey key) => Find(key)?.ModRevision ?? 0;
}
