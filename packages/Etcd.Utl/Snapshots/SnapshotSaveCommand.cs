using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Server.Io.Os;
using Etcd.Server.Snapshots;
using Etcd.Server.Snapshots.OfflineRestore;
using Etcd.Utl.DataDirectories;

namespace Etcd.Utl.Snapshots;

/// <summary><c>snapshot save FILE --data-dir DIR</c>: saves a snapshot of a stopped member, including the entries in its log.</summary>
internal sealed class SnapshotSaveCommand : ConsoleCommand
{
    private readonly DataDirectoryFlags _folder = new();
    private readonly Flag<bool> _skipDamaged = Flag.Switch("skip-damaged", "save the intact data and list what is corrupt");

    public SnapshotSaveCommand()
        : base("save <filename> --data-dir {data dir} [options]", "Saves a stopped member's data to a snapshot")
    {
        Add(_folder.DataDir);
        Add(_folder.WalDir);
        Add(_folder.Uncommitted);
        Add(_skipDamaged);
    }

    public override Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        if (call.Arguments.Count != 1)
            throw new CommandFailedException(ExitCodes.BadArguments, "snapshot save requires exactly one argument");

        string file = call.Arguments[0];
        if (Path.Exists(file))
            throw new IOException($"open {file}: file exists");

        if (call.Get(_skipDamaged))
            SaveSound(call, file);
        else
            SaveWhole(call, file);

        call.Terminal.Output.WriteLine($"Snapshot saved at {file}");
        return Task.CompletedTask;
    }

    private void SaveWhole(Invocation call, string file)
    {
        bool? includes = _folder.IncludesUncommitted(call);
        var progress = Progress.Of(call);
        using StoppedDataDirectory folder = _folder.Open(call);
        using var to = DatabaseFile.Begin(folder.Files, Path.GetFullPath(file), replaces: false);
        using var state = MemberState.Load(folder, progress, includesUncommitted: includes ?? false);
        if (state.Uncommitted is { } writes)
        {
            if (includes is null)
            {
                throw new CommandFailedException(
                    ExitCodes.Error,
                    $"{writes}. Nothing was saved. Pass --uncommitted=include to keep them, which loses no acknowledged write of this log, "
                    + $"or --uncommitted=exclude to save revision {state.Revision}");
            }

            call.Terminal.Error.WriteLine($"Warning: {writes}. {UncommittedWrites.Outcome(includes.Value)}");
        }

        long total = state.Bytes;
        to.Write(state.Export.Chunks(), withHash: true, written => progress.Report(written, total, "bytes"));
        call.Terminal.Error.WriteLine($"Saved revision {state.Revision}");
    }

    private void SaveSound(Invocation call, string file)
    {
        // Wait until the member has released the directory, then unlock it again: the export takes its own exclusive lock.
        _folder.Open(call).Dispose();
        var options = new ExportOptions
        {
            DataDir = call.Get(_folder.DataDir),
            WalDir = call.Get(_folder.WalDir),
            IncludesUncommitted = _folder.IncludesUncommitted(call) ?? true,
        };
        ExportCommand.Run(file, options, OsFileSystem.Instance, call.Terminal.Output.WriteLine);
    }
}
