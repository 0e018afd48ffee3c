using Etcd.Server.Primitives;

namespace Etcd.Server.Archive.Writing;

/// <summary>Writes a timeline's marks, and tracks the age of its lineage.</summary>
/// <param name="dependencies">The member.</param>
/// <param name="timeline">The timeline.</param>
/// <param name="age">The lineage's age so far, in seconds.</param>
/// <param name="last">The timeline's newest mark; null if it has none.</param>
internal sealed class MarkWriter(ArchiveDependencies dependencies, TimelineName timeline, long age, ProgressMarkName? last)
{
    // S3 charges for each request, so a cluster that has been idle for a minute writes marks less often there.
    private const long QuietSecondsOnS3 = 10;
    private static readonly TimeSpan QuietAfter = TimeSpan.FromMinutes(1);

    // A monotonic clock may jump too, when a virtual machine resumes.
    private static readonly TimeSpan StepMax = TimeSpan.FromHours(1);

    private TimeSpan _age = TimeSpan.FromSeconds(age);
    private long _agedAt = dependencies.Clock.GetTimestamp();
    private long _grewAt = dependencies.Clock.GetTimestamp();

    // Whether an earlier mark with a time exists for the last mark's index.
    private bool _isRepeat;

    /// <summary>Whether a new mark would add information to the last one.</summary>
    public bool IsDue => last is not { } mark || mark.Index != dependencies.Node.Applied
        || Math.Abs(dependencies.Now - mark.Second) >= (dependencies.Location.IsS3 && dependencies.Clock.GetElapsedTime(_grewAt) > QuietAfter ? QuietSecondsOnS3 : 1);

    /// <summary>Writes a mark.</summary>
    /// <param name="index">The last archived entry.</param>
    /// <param name="second">A second before which no later entry was committed; zero if none is known.</param>
    public void Write(LogIndex index, long second = 0)
    {
        if (index == last?.Index && (second == 0 || second == last.Value.Second))
            return;

        long now = dependencies.Clock.GetTimestamp();
        TimeSpan step = dependencies.Clock.GetElapsedTime(_agedAt, now);
        (_age, _agedAt) = (_age + (step < StepMax ? step : StepMax), now);
        var mark = new ProgressMarkName(index, second, (long)_age.TotalSeconds);
        dependencies.Target.Write(timeline.Marks + mark, default);
        // Keep the first and the last timed mark of each index. They bound the commit times of the surrounding entries, even if
        // those are lost.
        if (last is not { } before || before.Index != index)
            _grewAt = now;
        else if (before.Second == 0 || (_isRepeat && !before.IsFarFrom(mark)))
            dependencies.Deletes.DeleteUnlessPaused(timeline.Marks + before);

        _isRepeat = last is { Second: not 0 } timed && timed.Index == index;
        last = mark;
    }
}
