using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Server.Archive.Reading;

namespace Etcd.Utl.Archives;

/// <summary>
/// <c>archive verify ARCHIVE</c>: restores everything in an archive, and compares it with the state that the members had.
/// </summary>
internal sealed class ArchiveVerifyCommand : ConsoleCommand
{
    private readonly ArchiveFlags _archive = new();
    private readonly Flag<string> _scratch = ScratchDirectory.NewFlag();

    public ArchiveVerifyCommand()
        : base("verify <archive>", "Restores an archive to a scratch directory and checks it against the members' hashes")
    {
        Add(_archive.Endpoint);
        Add(_archive.Timeline);
        Add(_scratch);
    }

    public override Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        ArchiveReader archive = _archive.Open(call, cancellation);
        using var scratch = new ScratchDirectory(call.Get(_scratch));
        IReadOnlyList<string> problems = archive.Verify(_archive.TimelineOf(call), scratch.FullName, line => Tell(call, line), cancellation);
        return problems.Count == 0 ? Task.CompletedTask : throw new InvalidDataException(
            $"{string.Join("\n", problems)}\nCopy these objects back if you have them elsewhere, and save a snapshot of the cluster now");
    }

    private static void Tell(Invocation call, string line)
    {
        call.Terminal.Output.WriteLine(line);
        call.Terminal.Output.Flush();
    }
}
