using Etcd.Server.Primitives;

namespace Etcd.Server.Archive.Writing;

/// <summary>Writes a timeline's marks, and counts its lineage's age.</summary>
/// <param name="parts">The member.</param>
/// <param name="timeline">The timeline.</param>
/// <param name="age">The lineage's age so far, in seconds.</param>
/// <param name="last">The timeline's newest mark; null if it has none.</param>
internal sealed class MarkWriter(ArchiveParts parts, TimelineName timeline, long age, MarkName? last)
{
    // S3 charges for each request, so a cluster that has been quiet for a minute marks less often there.
    private const long QuietSecondsOnS3 = 10;
    private static readonly TimeSpan QuietAfter = TimeSpan.FromMinutes(1);

    // A monotonic clock may jump too, when a virtual machine resumes.
    private static readonly TimeSpan StepMax = TimeSpan.FromHours(1);

    private TimeSpan _age = TimeSpan.FromSeconds(age);
    private long _agedAt = parts.Clock.GetTimestamp();
    private long _grewAt = parts.Clock.GetTimestamp();

    /// <summary>Whether a new mark would say more than the last one.</summary>
    public bool IsDue => last is not { } mark || mark.Index != parts.Node.Applied
        || Math.Abs(parts.Now - mark.Second) >= (parts.Place.IsS3 && parts.Clock.GetElapsedTime(_grewAt) > QuietAfter ? QuietSecondsOnS3 : 1);

    /// <summary>Writes a mark.</summary>
    /// <param name="index">The last archived entry.</param>
    /// <param name="second">A second before which no later entry was committed; null to claim no more time than the last mark.</param>
    public void Write(LogIndex index, long? second = null)
    {
        long now = parts.Clock.GetTimestamp();
        TimeSpan step = parts.Clock.GetElapsedTime(_agedAt, now);
        (_age, _agedAt) = (_age + (step < StepMax ? step : StepMax), now);
        var mark = new MarkName(index, second ?? last?.Second ?? 0, (long)_age.TotalSeconds);
        if ((mark.Index, mark.Second) == (last?.Index, last?.Second))
            return;

        parts.Target.Write(timeline.Marks + mark, default);
        // The last mark of each index stays: it proves the quiet time before the next piece, even if that piece is lost.
        if (last is not { } before || before.Index != index)
            _grewAt = now;
        else if (!before.IsMilestoneBefore(mark))
            parts.Target.Delete(timeline.Marks + before);

        last = mark;
    }
}
