using System.Globalization;

namespace Etcd.Server.Archive;

/// <summary>
/// Relates the lineages of an archive by what each has recorded of the others (docs/internals/archive-format.md, Branches). A
/// record lapses when the other lineage goes on. Nothing here ranks lineages, and nothing reads a clock.
/// </summary>
internal static class Branches
{
    /// <summary>The lineage keeps records. One without this tag is new, or was last written by release 0.4.0 or earlier.</summary>
    public const string Marker = "branch";

    /// <summary>A recovery or a forced start has begun the lineage, so it may have served before it had a full state.</summary>
    public const string Recovery = "recovered";

    private const string OverPrefix = "over-";
    private const string BesidePrefix = "beside-";
    private const string FromPrefix = "from-";

    /// <summary>Records that an operator has given up the other lineage as it is now, or that this one has all of it.</summary>
    public static string Over(Lineage other, ulong indexMin = 0) => OverPrefix + PositionOf(other, indexMin);

    /// <summary>Records that the other lineage was there when an operator began this one. Tools still ask which to restore.</summary>
    public static string Beside(Lineage other) => BesidePrefix + PositionOf(other, 0);

    /// <summary>Records the point at which a lineage forks.</summary>
    public static string From(string timeline, long revision) => string.Create(CultureInfo.InvariantCulture, $"{FromPrefix}{timeline}-{revision}");

    /// <summary>Records in a timeline that a later one of its own lineage has replaced it (<see cref="Lineage.Ends"/>).</summary>
    public static string Left(Timeline timeline) => string.Create(CultureInfo.InvariantCulture, $"left-{timeline.LastIndex.Value:x16}");

    public static bool IsOver(string tag) => tag.StartsWith(OverPrefix, StringComparison.Ordinal);

    /// <summary>Whether a tag describes the lineage, so that each of its timelines must have it.</summary>
    public static bool IsInherited(string tag) => tag is Marker or Recovery || IsRecord(tag) || tag.StartsWith(FromPrefix, StringComparison.Ordinal);

    /// <summary>Describes the point at which a lineage forked, after a comma; empty if that is not recorded.</summary>
    public static string DescribeFork(Lineage lineage) =>
        ForkOf(lineage) is var (timeline, revision) ? $", forked at revision {revision} of {timeline}" : "";

    /// <summary>A lineage, the one that it forked from, and so on.</summary>
    public static IEnumerable<Lineage> Ancestry(Lineage? lineage, IReadOnlyList<Lineage> all)
    {
        for (int left = all.Count; lineage is not null && left > 0; left--)
        {
            yield return lineage;
            string? parent = ForkOf(lineage)?.Timeline;
            lineage = all.FirstOrDefault(l => l.Id.ToString() == parent || l.Timelines.Any(t => t.Name.ToString() == parent));
        }
    }

    /// <summary>The ends of the histories that nobody has given up. If there are several, only an operator can choose.</summary>
    public static (Lineage Lineage, Timeline Timeline)[] OpenEnds(IReadOnlyList<Lineage> all) =>
    [
        .. from lineage in all
           where lineage.WasRestorable && !all.Any(l => l.WasRestorable && Covers(l.Tags.Where(IsOver), lineage))
           from end in lineage.Ends
           select (lineage, end),
    ];

    /// <summary>The other lineages that have begun or gone on since a cluster's own lineage last recorded them.</summary>
    public static IEnumerable<Lineage> Unseen(Lineage own, IReadOnlyList<Lineage> all) => Others(own, all)
        .Where(other => !Covers(own.Tags, other) && (own.Tags.Contains(Marker) || RecordsOf(other.Tags, own).Any()));

    /// <summary>The other lineages that clients may have written to.</summary>
    public static IEnumerable<Lineage> Others(Lineage? own, IReadOnlyList<Lineage> all) =>
        all.Where(l => l.Id != own?.Id && (l.WasRestorable || l.Tags.Contains(Recovery)));

    /// <summary>Whether one of these tags records a lineage as it is now.</summary>
    public static bool Covers(IEnumerable<string> tags, Lineage lineage) =>
        RecordsOf(tags, lineage)
            .Any(record => record.Index >= lineage.Newest.LastIndex.Value && record.Records >= (ulong)lineage.Tags.Count(IsRecord));

    /// <summary>Lists ends for an operator who must choose one, each on a new line.</summary>
    public static string Describe(IEnumerable<(Lineage Lineage, Timeline Timeline)> ends) =>
        string.Concat(ends.Select(static end => $"\n  {end.Timeline.Describe()}{DescribeFork(end.Lineage)}"));

    private static (string Timeline, string Revision)? ForkOf(Lineage lineage) =>
        lineage.Tags.FirstOrDefault(static tag => tag.StartsWith(FromPrefix, StringComparison.Ordinal))?.Split('-') is [_, .. var name, var revision]
            ? (string.Join('-', name), revision)
            : null;

    // A new record counts as going on. So of two lineages that were each chosen over the other, the later choice holds.
    private static string PositionOf(Lineage lineage, ulong indexMin) =>
        string.Create(
            CultureInfo.InvariantCulture, $"{lineage.Id}-{Math.Max(lineage.Newest.LastIndex.Value, indexMin):x16}-{lineage.Tags.Count(IsRecord):x}");

    private static IEnumerable<(ulong Index, ulong Records)> RecordsOf(IEnumerable<string> tags, Lineage lineage) =>
        from tag in tags.Where(IsRecord)
        let parts = tag.Split('-')
        where parts.Length == 6 && string.Join('-', parts[1..4]) == lineage.Id.ToString()
        select (Number(parts[4]), Number(parts[5]));

    private static ulong Number(string hex) =>
        ulong.TryParse(hex, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out ulong value) ? value : 0;

    private static bool IsRecord(string tag) => IsOver(tag) || tag.StartsWith(BesidePrefix, StringComparison.Ordinal);
}
