using Etcd.Server.Lifecycle.History;
using Etcd.Server.Primitives;

namespace Etcd.Server.Lifecycle.DisasterRecovery;

/// <summary>
/// Computes which writes a recovery would lose with each possible source. Data counts as lost unless the source provably has
/// it. Pure.
/// </summary>
/// <param name="survivors">The members with data.</param>
/// <param name="archive">The cluster's end in the archive; null for none.</param>
internal sealed class RecoveryLossAnalysis(IReadOnlyList<ProbeResult> survivors, ArchiveEnd? archive)
{
    /// <summary>Describes the writes that other members have and the source lacks.</summary>
    public IEnumerable<string> MembersBeyond(ProbeResult source) => survivors
        .Where(other => other != source && !Contains(source.Report!, other.Report!))
        .Where(other => archive is null || BeyondArchive(other) is not null || ArchiveBeyond(source) is not null)
        .Select(static other => $"the writes that only {other.Name} has");

    /// <summary>Describes the writes that members have and the archive lacks.</summary>
    public IEnumerable<string> MembersBeyondArchive() => survivors.Select(BeyondArchive).OfType<string>();

    /// <summary>Describes the writes that the archive has and a member lacks; null if there are none.</summary>
    public string? ArchiveBeyond(ProbeResult member) => archive is null ? null
        : archive.Forks.TryGetValue(member.Name, out ArchiveFork? fork) ? Count(archive.Timeline.LastRevision, fork.Revision, "the archive")
        : IsNewer(archive, member.Report!) ? Count(archive.Timeline.LastRevision, member.Report!.Revision, "the archive")
        : null;

    /// <summary>
    /// Whether the source provably has all writes of the other member. Logs are compared by term first, and then by index. A later term
    /// may come from a majority that was rolled back, so it counts only if the source has committed as much as the other.
    /// </summary>
    private static bool Contains(MemberReport source, MemberReport other) => (source.Term, source.Index).CompareTo((other.Term, other.Index)) >= 0
        && (source.Term == other.Term || source.Spans().LastOrDefault().Last >= other.Spans().LastOrDefault().Last)
        && (HistoryComparison.AreSame(source, other) || (other.RevisionMax() <= 1 && other.Spans().All(static span => span.Fingerprint == 0)));

    /// <summary>
    /// Whether the archive has entries that a survivor lacks. The archive has only committed entries, so a log has them all if it
    /// is at least as long and does not end in an earlier term.
    /// </summary>
    private static bool IsNewer(ArchiveEnd archive, MemberReport survivor) =>
        archive.Timeline.LastIndex.Value > survivor.Index || archive.Term > new Term(survivor.Term);

    private static string Count(long last, long shared, string owner) => shared == 0 || last <= shared
        ? $"the writes that only {owner} has"
        : $"up to {last - shared} revision{(last - shared == 1 ? "" : "s")} that only {owner} has";

    private string? BeyondArchive(ProbeResult member)
    {
        MemberReport report = member.Report!;
        return archive!.Forks.TryGetValue(member.Name, out ArchiveFork? fork)
            ? (fork.IsBefore(report) ? Count(report.RevisionMax(), fork.Revision, member.Name) : null)
            : IsNewer(archive, report) || report.Index == archive.Timeline.LastIndex.Value ? null
            : Count(report.RevisionMax(), archive.Timeline.LastRevision, member.Name);
    }
}
