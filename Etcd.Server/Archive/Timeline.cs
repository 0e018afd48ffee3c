using System.Globalization;
using System.Text.Json;
using Etcd.Server.Primitives;

namespace Etcd.Server.Archive;

/// <summary>
/// One unbroken history of a cluster in the archive: full states, and the log from the first of them on. A new timeline begins
/// where the log cannot be continued: after a restore, or when the archive was unavailable for so long that the members have
/// purged their WAL.
/// <para>Several members may write to a timeline if each believes that it is the leader. They write the same entries, so chunks
/// may overlap.</para>
/// </summary>
/// <param name="Name">Its name.</param>
/// <param name="States">The complete states, oldest first.</param>
/// <param name="Chunks">The log chunks, ordered by their first entry.</param>
internal sealed record Timeline(TimelineName Name, IReadOnlyList<FullStateName> States, IReadOnlyList<LogChunkName> Chunks)
{
    private const int Version = 1;
    private const string VersionField = "version";

    private delegate bool Parser<T>(string name, out T parsed);

    /// <summary>The marks, oldest first. The first one is written after the first state.</summary>
    public IReadOnlyList<ProgressMarkName> Marks { get; init; } = [];

    /// <summary>The objects directly in its folder: the description, and <see cref="TagNames"/>.</summary>
    public IReadOnlyList<string> Tags { get; init; } = [];

    /// <summary>
    /// The index from which two clusters wrote to the timeline, which cannot be trusted from there on; null if there was no
    /// conflict.
    /// </summary>
    public LogIndex? Conflict => TagNames.ConflictIn(Tags);

    /// <summary>
    /// Whether it has the archive's first format, without marks or a lineage tag. That does not record how long the cluster was idle
    /// after the timeline's end.
    /// </summary>
    public bool IsUnmarked => Marks.Count == 0 && TagNames.LineageIn(Tags) is null;

    /// <summary>Whether it has, or once had, a complete state.</summary>
    public bool WasRestorable => States.Count > 0 || Marks.Count > 0;

    /// <summary>The last chunk of the log that continues the newest state without a gap; null if there is none.</summary>
    public LogChunkName? End => field ??= SinceNewestState().Select(static p => (LogChunkName?)p).LastOrDefault();

    /// <summary>The last entry that it has or once had.</summary>
    public LogIndex LastIndex => new(Max(static s => s.Index.Value, static p => p.Last.Value, static m => m.Index.Value));

    /// <summary>The highest revision in the timeline's object names. A busy cluster may already have archived a few more.</summary>
    public long LastRevision => Max(static s => s.Revision, static p => p.Revision, static _ => 0L);

    /// <summary>The latest time in the timeline's object names.</summary>
    public long LastSecond => LastSecondUpTo(long.MaxValue);

    /// <summary>The time of its last request.</summary>
    public long LastWrite => Chunks.Count > 0 ? Chunks.MaxBy(static p => p.Last.Value).Second : LastSecond;

    /// <summary>A fingerprint that changes whenever a leader writes to the timeline.</summary>
    public string ActivityFingerprint => $"{Name}/{LastIndex}/{States.Count}/{(Marks is [.., var mark] ? mark.ToString() : "")}";

    /// <summary>Describes the timeline for an operator who must choose between two histories.</summary>
    public string Describe() => string.Create(
        CultureInfo.InvariantCulture,
        $"revision {LastRevision}, last write at {DateTimeOffset.FromUnixTimeSeconds(LastWrite).UtcDateTime:s}Z or earlier (--timeline {Name})");

    /// <summary>
    /// The latest time in the timeline's object names. Times after the limit came from a wrong clock and are ignored.
    /// </summary>
    public long LastSecondUpTo(long limit)
    {
        return Max(s => Within(s.Second), p => Within(p.Second), m => Within(m.Second));

        long Within(long second) => second <= limit ? second : 0;
    }

    /// <summary>Begins a timeline by writing its format version, which lets later releases change the format.</summary>
    public static void Begin(IArchiveTarget target, TimelineName name)
    {
        using var bytes = new MemoryStream();
        using (var json = new Utf8JsonWriter(bytes))
        {
            json.WriteStartObject();
            json.WriteNumber(VersionField, Version);
            json.WriteEndObject();
        }

        target.Write(name.Description, bytes.ToArray());
    }

    /// <summary>Checks that this release supports the format of a timeline.</summary>
    /// <exception cref="InvalidDataException">The format is newer, or the timeline's description is missing or corrupt.</exception>
    public static void RequireSupportedFormat(IArchiveTarget target, TimelineName name)
    {
        try
        {
            using var json = JsonDocument.Parse(
                target.Read(name.Description) ?? throw new InvalidDataException($"{name.Description} is missing in the archive"));
            if (json.RootElement.GetProperty(VersionField).GetInt32() > Version)
                throw new InvalidDataException($"timeline {name} was written by a newer version of the server");
        }
        catch (Exception e) when (e is JsonException or InvalidOperationException or KeyNotFoundException or FormatException)
        {
            throw new InvalidDataException($"{name.Description} is corrupt: {e.Message}", e);
        }
    }

    /// <summary>The timelines of an archive, newest first.</summary>
    public static IEnumerable<TimelineName> NamesIn(IArchiveTarget target)
    {
        foreach (string name in target.List("").Reverse())
        {
            if (name.EndsWith('/') && TimelineName.TryParse(name[..^1], out TimelineName parsed))
                yield return parsed;
        }
    }

    /// <summary>Lists the objects of a timeline.</summary>
    /// <param name="target">The archive.</param>
    /// <param name="name">The timeline.</param>
    /// <param name="from">Leaves out the marks and chunks that begin before this entry.</param>
    public static Timeline Read(IArchiveTarget target, TimelineName name, LogIndex from = default)
    {
        // The log is listed last. Marks and states are written after the log reaches them, so they never claim more than was listed.
        IReadOnlyList<ProgressMarkName> marks = ReadMarks(target, name, from);
        List<FullStateName> states = Parse<FullStateName>(target.List(name.States), FullStateName.TryParse);
        List<LogChunkName> pieces = Parse<LogChunkName>(target.List(name.Log, Before(from)), LogChunkName.TryParse);
        return new Timeline(name, states, pieces) { Marks = marks, Tags = [.. target.List(name + "/").Where(static n => !n.EndsWith('/'))] };
    }

    /// <summary>Lists a timeline's marks from an entry on, oldest first.</summary>
    public static IReadOnlyList<ProgressMarkName> ReadMarks(IArchiveTarget target, TimelineName name, LogIndex from) =>
        [.. Parse<ProgressMarkName>(target.List(name.Marks, Before(from)), ProgressMarkName.TryParse)
            .OrderBy(static m => (m.Index.Value, m.Age, m.Second))];

    /// <summary>The chunks from the newest state's last entry on, up to the end or the first gap.</summary>
    public IEnumerable<LogChunkName> SinceNewestState() => States.Count == 0 ? [] : After(new LogIndex(States[^1].Index.Value - 1));

    /// <summary>The last entry up to which the log after an index has no gap.</summary>
    public LogIndex LastContiguousIndex(LogIndex index) => After(index).Select(static p => p.Last).LastOrDefault(index);

    /// <summary>The chunks that together have all entries after an index, as few as possible, up to the end or the first gap.</summary>
    public IEnumerable<LogChunkName> After(LogIndex index)
    {
        int at = 0;
        while (true)
        {
            LogChunkName? best = null;
            for (; at < Chunks.Count && Chunks[at].First.Value <= index.Value + 1; at++)
            {
                if (Chunks[at].Last > index && !(best?.Last >= Chunks[at].Last))
                    best = Chunks[at];
            }

            if (best is not { } next)
                yield break;

            yield return next;
            index = next.Last;
        }
    }

    // A prefix sorts before all names that begin with it.
    private static string Before(LogIndex index) => index.Value.ToString("x16", CultureInfo.InvariantCulture);

    private static List<T> Parse<T>(IReadOnlyList<string> names, Parser<T> parse)
    {
        var all = new List<T>(names.Count);
        foreach (string name in names)
        {
            if (parse(name, out T parsed))
                all.Add(parsed);
        }

        return all;
    }

    private T Max<T>(Func<FullStateName, T> ofState, Func<LogChunkName, T> ofPiece, Func<ProgressMarkName, T> ofMark)
        where T : struct => States.Select(ofState).Concat(Chunks.Select(ofPiece)).Concat(Marks.Select(ofMark)).DefaultIfEmpty().Max();
}
