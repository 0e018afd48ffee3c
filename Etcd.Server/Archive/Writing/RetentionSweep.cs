namespace Etcd.Server.Archive.Writing;

/// <summary>
/// Deletes the objects that <see cref="Retention"/> selects, a few at a time, and logs each deletion before it begins.
/// </summary>
internal sealed class RetentionSweep(ArchiveDependencies dependencies)
{
    private readonly HashSet<TimelineName> _attempts = [];
    private IEnumerator<string>? _expired;
    private long? _beganAt;

    /// <summary>Deletes for at most half an interval, so that archiving the log is not delayed.</summary>
    /// <param name="lineage">The lineage being written.</param>
    /// <param name="current">The timeline being written. It is restorable.</param>
    public void RunOnce(TimelineName lineage, TimelineName current)
    {
        long began = dependencies.Clock.GetTimestamp();
        if (_expired is null)
        {
            if (_beganAt is { } last && dependencies.Clock.GetElapsedTime(last) < dependencies.Options.CleaningInterval)
                return;

            _beganAt = began;
            _attempts.Clear();
            _expired = Logged(Retention.Expired(dependencies.Target, lineage, current, dependencies.Options.Retention, dependencies.Now)).GetEnumerator();
        }

        // A failure ends the sweep, because only its order keeps the archive readable.
        while (_expired.MoveNext() && dependencies.Deletes.TryDelete(_expired.Current))
        {
            if (dependencies.Clock.GetElapsedTime(began) >= dependencies.Options.Interval / 2)
                return;
        }

        _expired = null;
    }

    /// <summary>Abandons the sweep in progress, because the archive may look different after an error.</summary>
    public void Interrupt() => _expired = null;

    /// <summary>Notes a timeline that this process has begun.</summary>
    public void NoteAttempt(TimelineName timeline) => _attempts.Add(timeline);

    /// <summary>
    /// Deletes this member's unfinished uploads, so that failed attempts do not fill the archive. It skips timelines of other
    /// lineages unless this process began them, because a member there may have the same ID.
    /// </summary>
    /// <param name="lineages">The archive's lineages.</param>
    /// <param name="own">This member's lineage.</param>
    /// <param name="meanwhile">Called after each delete: a large state has thousands of parts.</param>
    public void DeleteOwnAttempts(IReadOnlyList<Lineage> lineages, OwnLineage? own, Action meanwhile)
    {
        IEnumerable<Timeline> timelines = lineages.SelectMany(
            l => l.Timelines.Where(t => (own is { HasDiverged: false } && l.Id == own.Lineage.Id) || _attempts.Contains(t.Name)));
        foreach (string name in Logged(timelines.Select(t => Retention.LeftBy(dependencies.Target, t, dependencies.Owner.Member))))
        {
            if (!dependencies.Deletes.TryDelete(name))
                return;

            meanwhile();
        }
    }

    private IEnumerable<string> Logged(IEnumerable<Deletion> deletions)
    {
        foreach ((TimelineName timeline, string reason, IReadOnlyList<string> objects) in deletions.Where(static d => d.Objects.Count > 0))
        {
            ArchiveLogMessages.Deleting(dependencies.Logger, timeline.ToString(), reason, objects.Count, objects[0], objects[^1]);
            foreach (string name in objects)
                yield return name;
        }
    }
}
