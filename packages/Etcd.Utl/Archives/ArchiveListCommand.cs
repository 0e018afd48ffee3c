using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Server.Archive;
using Etcd.Server.Archive.Reading;

namespace Etcd.Utl.Archives;

/// <summary><c>archive list ARCHIVE</c>: what can be restored.</summary>
internal sealed class ArchiveListCommand : ConsoleCommand
{
    private readonly ArchiveFlags _archive = new();

    public ArchiveListCommand()
        : base("list <archive>", "Lists the restorable times and revisions in an archive") => Add(_archive.Endpoint);

    public override Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        _ = UtlCommand.FormatOf(call);
        ArchiveReader archive = _archive.Open(call, cancellation);
        IReadOnlyList<Lineage> all = archive.AllLineages();
        Row[] rows =
        [
            .. all
                .SelectMany(l => l.Timelines.Where(static t => t.States.Count > 0).Select(t => new Row(t, l.Id, archive.LatestPlausibleSecond)))
                .OrderBy(static row => row.Timeline.Name.Began),
        ];
        UtlCommand.Write(call, AnswerOf(rows));
        IEnumerable<Timeline> timelines = rows.Select(static row => row.Timeline);
        foreach (Timeline timeline in timelines.Where(static t => t.LastContiguousIndex(t.States[0].Index) < t.LastIndex))
            call.Terminal.Error.WriteLine($"Warning: the log of timeline {timeline.Name} has a gap; \"archive verify\" shows where");

        if (Branches.OpenEnds(all) is { Length: > 1 } ends)
            call.Terminal.Error.WriteLine($"Warning: the archive has several histories; \"archive keep\" chooses one:{Branches.Describe(ends)}");

        return Task.CompletedTask;
    }

    private static CommandOutput AnswerOf(IReadOnlyList<Row> rows) => new()
    {
        Simple = output =>
        {
            foreach (Row row in rows)
                output.WriteLine(string.Join(", ", row.Cells));
        },
        Table = () => new TextTable(["timeline", "from", "to", "first revision", "last revision", "states"], rows.Select(static row => row.Cells)),
        Json = json => json.List(null, rows, static (json, row) =>
        {
            json.Text("timeline", row.Timeline.Name.ToString(), always: true);
            json.Text("from", row.From, always: true);
            json.Text("to", row.To, always: true);
            json.Number("firstRevision", row.Timeline.States[0].Revision, always: true);
            json.Number("lastRevision", row.Timeline.LastRevision, always: true);
            json.Number("states", row.Timeline.States.Count, always: true);
            json.Text("lineage", row.Lineage.ToString(), always: true);
        }, always: true),
    };

    private sealed record Row(Timeline Timeline, TimelineName Lineage, long Horizon)
    {
        public string From => ArchivePoint.TimeText(Timeline.States[0].Second);

        public string To => ArchivePoint.TimeText(Math.Max(Timeline.States[0].Second, Timeline.LastSecondUpTo(Horizon)));

        public string[] Cells =>
        [
            Timeline.Name.ToString(),
            From,
            To,
            GoText.Number(Timeline.States[0].Revision),
            GoText.Number(Timeline.LastRevision),
            GoText.Number(Timeline.States.Count),
        ];
    }
}
