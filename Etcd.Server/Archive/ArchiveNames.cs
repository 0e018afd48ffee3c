using System.Globalization;
using Etcd.Server.Primitives;

namespace Etcd.Server.Archive;

/// <summary>
/// The name of a timeline: <c>20260501T120000.000Z-CLUSTER-MEMBER</c>. Names sort in the order in which the timelines began.
/// </summary>
/// <param name="Began">The timeline's start time, by the clock of its first writer.</param>
/// <param name="ClusterId">The cluster.</param>
/// <param name="Member">The member that began it.</param>
internal readonly record struct TimelineName(DateTimeOffset Began, ulong ClusterId, MemberId Member)
{
    public const string DescriptionFile = "timeline.json";

    private const string TimeFormat = "yyyyMMdd'T'HHmmss.fff'Z'";

    /// <summary>The name of the object that holds the timeline's format version.</summary>
    public string Description => this + "/" + DescriptionFile;

    /// <summary>The folder of its log.</summary>
    public string Log => this + "/log/";

    /// <summary>The folder of its states.</summary>
    public string States => this + "/state/";

    /// <summary>The folder of its marks.</summary>
    public string Marks => this + "/marks/";

    public static TimelineName Now(TimeProvider clock, ulong clusterId, MemberId member) =>
        new(DateTimeOffset.FromUnixTimeMilliseconds(clock.GetUtcNow().ToUnixTimeMilliseconds()), clusterId, member);

    public static bool TryParse(string name, out TimelineName parsed)
    {
        parsed = default;
        if (name.Split('-') is not [var time, var cluster, var member]
            || !DateTimeOffset.TryParseExact(time, TimeFormat, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out DateTimeOffset began)
            || !Hex.TryParse(cluster, out ulong clusterId)
            || !Hex.TryParse(member, out ulong memberId))
        {
            return false;
        }

        parsed = new TimelineName(began, clusterId, new MemberId(memberId));
        return true;
    }

    /// <inheritdoc/>
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture,
            $"{Began.UtcDateTime.ToString(TimeFormat, CultureInfo.InvariantCulture)}-{ClusterId:x16}-{Member.Value:x16}");
}

/// <summary>
/// The name of a full state (a snapshot of the whole database): <c>INDEX-REVISION-SECOND-MEMBER</c>. The state's parts are in a
/// folder of this name, and its manifest is next to that folder.
/// </summary>
/// <param name="Index">The last log entry in it.</param>
/// <param name="Revision">The store's revision.</param>
/// <param name="Second">When the state was taken, in Unix time. Never earlier than the timestamp of any entry in it.</param>
/// <param name="Member">The member that took it.</param>
internal readonly record struct FullStateName(LogIndex Index, long Revision, long Second, MemberId Member)
{
    public const string Extension = ".json";

    public static bool TryParse(string name, out FullStateName parsed)
    {
        parsed = default;
        if (!name.EndsWith(Extension, StringComparison.Ordinal)
            || name[..^Extension.Length].Split('-') is not [var index, var revision, var second, var member]
            || !Hex.TryParse(index, out ulong at)
            || !Hex.TryParseNumber(revision, out long main)
            || !Hex.TryParseNumber(second, out long time)
            || !Hex.TryParse(member, out ulong id))
        {
            return false;
        }

        parsed = new FullStateName(new LogIndex(at), main, time, new MemberId(id));
        return true;
    }

    /// <inheritdoc/>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Index.Value:x16}-{Revision}-{Second}-{Member.Value:x16}");
}

/// <summary>The name of an archived log chunk: <c>FIRST-LAST-REVISION-SECOND.wal.gz</c>.</summary>
/// <param name="First">Its first entry.</param>
/// <param name="Last">Its last entry.</param>
/// <param name="Revision">The store's revision after these entries. It may be an earlier revision if the cluster was busy.</param>
/// <param name="Second">
/// The time of the chunk's last request, in Unix time. In an unmarked timeline, it is the time at which the chunk was written.
/// </param>
internal readonly record struct LogChunkName(LogIndex First, LogIndex Last, long Revision, long Second)
{
    private const string Extension = ".wal.gz";

    public static bool TryParse(string name, out LogChunkName parsed)
    {
        parsed = default;
        if (!name.EndsWith(Extension, StringComparison.Ordinal)
            || name[..^Extension.Length].Split('-') is not [var first, var last, var revision, var second]
            || !Hex.TryParse(first, out ulong from)
            || !Hex.TryParse(last, out ulong to)
            || !Hex.TryParseNumber(revision, out long main)
            || !Hex.TryParseNumber(second, out long time)
            || from == 0 || to < from)
        {
            return false;
        }

        parsed = new LogChunkName(new LogIndex(from), new LogIndex(to), main, time);
        return true;
    }

    /// <inheritdoc/>
    public override string ToString() =>
        string.Create(CultureInfo.InvariantCulture, $"{First.Value:x16}-{Last.Value:x16}-{Revision}-{Second}{Extension}");
}

/// <summary>
/// The name of a mark, <c>INDEX-SECOND-AGE</c>. A mark is an empty object that records how far the log had progressed at a
/// given time. Marks distinguish an idle cluster from an archive that was not being written, and a complete log from a
/// truncated one.
/// </summary>
/// <param name="Index">The last archived entry.</param>
/// <param name="Second">No later entry was committed before this second, in Unix time; zero if that was not confirmed.</param>
/// <param name="Age">For how many seconds the lineage has been archived, by monotonic clocks. Setting a clock does not change it.</param>
internal readonly record struct ProgressMarkName(LogIndex Index, long Second, long Age)
{
    /// <summary>
    /// The maximum clock skew. If two clocks differ by more, one of them is wrong. The store detects that within a minute.
    /// </summary>
    public const long SkewSecondsMax = 120;

    private const long SecondsPerHour = 3600;

    /// <summary>
    /// Whether the age crosses an hour boundary, or the wall clock jumps, between this mark and the next. Retention and readers
    /// need such marks, so they are kept.
    /// </summary>
    public bool IsFarFrom(ProgressMarkName next) =>
        Age / SecondsPerHour != next.Age / SecondsPerHour
        || (Second != 0 && next.Second != 0 && Math.Abs(next.Second - Second) > SkewSecondsMax);

    public static bool TryParse(string name, out ProgressMarkName parsed)
    {
        parsed = default;
        if (name.Split('-') is not [var index, var second, var age]
            || !Hex.TryParse(index, out ulong at)
            || !Hex.TryParseNumber(second, out long time)
            || !Hex.TryParseNumber(age, out long seconds))
        {
            return false;
        }

        parsed = new ProgressMarkName(new LogIndex(at), time, seconds);
        return true;
    }

    /// <inheritdoc/>
    public override string ToString() => string.Create(CultureInfo.InvariantCulture, $"{Index.Value:x16}-{Second}-{Age}");
}

/// <summary>
/// The names of tags. A tag is an empty object directly in a timeline's folder that records a fact about the timeline.
/// </summary>
internal static class TagNames
{
    private const string PredecessorPrefix = "after-";
    private const string LineagePrefix = "lineage-";
    private const string ConflictPrefix = "conflict-";

    /// <summary>The timeline belongs to this <see cref="Archive.Lineage"/>.</summary>
    public static string Lineage(TimelineName id) => LineagePrefix + id;

    /// <summary>The timeline follows this one in its lineage.</summary>
    public static string Predecessor(TimelineName name) => PredecessorPrefix + name;

    /// <summary>This member can reach the timeline and write to it.</summary>
    public static string Member(MemberId id) => string.Create(CultureInfo.InvariantCulture, $"member-{id.Value:x16}");

    /// <summary>From this entry on, two clusters wrote to the timeline.</summary>
    public static string Conflict(LogIndex from) => string.Create(CultureInfo.InvariantCulture, $"{ConflictPrefix}{from.Value:x16}");

    public static TimelineName? LineageIn(IEnumerable<string> tags) =>
        TimelineName.TryParse(First(tags, LineagePrefix), out TimelineName id) ? id : null;

    public static TimelineName? PredecessorIn(IEnumerable<string> tags) =>
        TimelineName.TryParse(First(tags, PredecessorPrefix), out TimelineName name) ? name : null;

    public static LogIndex? ConflictIn(IEnumerable<string> tags) =>
        Hex.TryParse(First(tags, ConflictPrefix), out ulong from) ? new LogIndex(from) : null;

    private static string First(IEnumerable<string> tags, string prefix) =>
        tags.FirstOrDefault(tag => tag.StartsWith(prefix, StringComparison.Ordinal))?[prefix.Length..] ?? "";
}

/// <summary>Parses the numbers in object names.</summary>
file static class Hex
{
    public static bool TryParse(string text, out ulong value) =>
        ulong.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out value);

    public static bool TryParseNumber(string text, out long value) => long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out value);
}
