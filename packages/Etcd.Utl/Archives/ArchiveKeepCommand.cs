using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.Server.Archive;
using Etcd.Server.Archive.Reading;

namespace Etcd.Utl.Archives;

/// <summary><c>archive keep ARCHIVE --timeline TIMELINE</c>: settles which of several histories goes on.</summary>
internal sealed class ArchiveKeepCommand : ConsoleCommand
{
    private readonly ArchiveFlags _archive = new();

    public ArchiveKeepCommand()
        : base("keep <archive> --timeline {timeline}", "Chooses one of several histories in an archive; deletes nothing")
    {
        Add(_archive.Endpoint);
        Add(_archive.Timeline);
    }

    public override Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        ArchiveReader archive = _archive.Open(call, cancellation);
        IReadOnlyList<Lineage> all = archive.Lineages();
        string timeline = _archive.TimelineOf(call) ?? throw new CommandFailedException(
            ExitCodes.BadArguments, $"archive keep requires --timeline. The archive has:{Branches.Describe(all.Select(static l => (l, l.Current)))}");
        IReadOnlyList<Lineage> others = archive.Keep(timeline);
        call.Terminal.Output.WriteLine($"Kept the history of timeline {timeline}");
        foreach (Lineage other in others)
            call.Terminal.Output.WriteLine($"Gave up {other.Describe()}");

        long revision = all.SelectMany(static l => l.Timelines).Where(t => t.Name.ToString() == timeline)
            .Select(static t => t.LastRevision).FirstOrDefault();
        if (others.Any(other => other.Newest.LastRevision > revision))
        {
            call.Terminal.Error.WriteLine("Warning: if clients have used a history that was given up, their fencing tokens are higher. "
                + "\"etcd recover --keep\" raises the revision");
        }

        return Task.CompletedTask;
    }
}
