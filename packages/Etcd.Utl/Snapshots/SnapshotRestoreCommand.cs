using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Server.Io.Os;
using Etcd.Server.Snapshots.OfflineRestore;

namespace Etcd.Utl.Snapshots;

/// <summary><c>snapshot restore FILE --data-dir DIR</c>: a data directory for a member of a new cluster, for etcd and for this server.</summary>
internal sealed class SnapshotRestoreCommand : ConsoleCommand
{
    private readonly NewMemberFlags _member = new("data directory to create; NAME.etcd by default");
    private readonly Flag<bool> _skipHash = Flag.Switch("skip-hash-check", "accept a file without a hash, such as one copied from a data directory");
    private readonly Flag<ulong> _mapSize = Flag.Unsigned("initial-memory-map-size", "accepted for compatibility with etcd; has no effect", 10737418240);

    public SnapshotRestoreCommand()
        : base("restore <filename> --data-dir {output dir} [options]", "Restores a snapshot to a data directory")
    {
        _member.AddTo(this);
        Add(_skipHash);
        Add(_mapSize);
    }

    public override Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        if (call.Arguments.Count != 1)
            throw new CommandFailedException(ExitCodes.BadArguments, "snapshot restore requires exactly one argument");

        RestoreOptions options = _member.OptionsOf(call) with { File = call.Arguments[0], SkipHashCheck = call.Get(_skipHash) };
        SnapshotRestore.Run(options, OsFileSystem.Instance, new ConsoleLog(call.Terminal.Error));
        return Task.CompletedTask;
    }
}
