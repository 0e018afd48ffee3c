using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Completion;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Utl.Archives;
using Etcd.Utl.Databases;
using Etcd.Utl.DataDirectories;
using Etcd.Utl.Defragmentation;
using Etcd.Utl.Migration;
using Etcd.Utl.Snapshots;
using Etcd.Utl.Verification;

namespace Etcd.Utl;

/// <summary>The program etcdutl: commands for the files of members that are stopped.</summary>
internal sealed class UtlCommand : ProgramCommand
{
    private readonly Flag<TimeSpan> _timeout =
        Flag.Duration("timeout", "how long to wait for a running member's file locks (0 for no limit)", TimeSpan.FromSeconds(10));

    private readonly Flag<string> _writeOut = Flag.Text(
        "write-out", "output format (fields, json, protobuf, simple, table)", "simple", 'w', "fields", "json", "protobuf", "simple", "table");

    public UtlCommand()
        : base("etcdutl", "Offline tools for etcd data directories, snapshots and archives.")
    {
        ShowsOnlyUsage = true;
        RepeatsErrors = true;
        Add(_timeout, _writeOut);
        ConsoleCommand[] all =
        [
            new ParentCommand(
                "archive <subcommand>", "Lists, verifies and restores continuous backups", null,
                new ArchiveKeepCommand(), new ArchiveListCommand(), new ArchiveRestoreCommand(), new ArchiveVerifyCommand()),
            new DefragCommand(),
            new HashKvCommand(),
            new MigrateCommand(),
            new ParentCommand(
                "snapshot <subcommand>", "Manages snapshots", null,
                new SnapshotRestoreCommand(), new SnapshotSaveCommand(), new SnapshotStatusCommand()),
            new VerifyCommand(),
            new VersionCommand(Name),
            new CompletionCommand(Name),
            new HelpCommand(),
        ];
        Add(all);
    }

    /// <summary>How long a command waits for files that are in use.</summary>
    public static LockWait WaitOf(Invocation call) => new(call.Get(Of(call)._timeout));

    /// <summary>Writes a command's output in the requested format.</summary>
    /// <exception cref="CommandFailedException">There is no such format.</exception>
    public static void Write(Invocation call, CommandOutput commandOutput) => commandOutput.Write(FormatOf(call), call.Terminal.Output);

    /// <summary>The format that was asked for. Commands check it before long work.</summary>
    /// <exception cref="CommandFailedException">There is no such format.</exception>
    public static string FormatOf(Invocation call)
    {
        UtlCommand program = Of(call);
        string format = call.Get(program._writeOut);
        return program._writeOut.Choices.Contains(format)
            ? format
            : throw new CommandFailedException(ExitCodes.BadFeature, "unsupported output format");
    }

    protected override CommandFailedException? Explain(Exception exception) => FileErrors.Explain(exception);

    private static UtlCommand Of(Invocation call) => (UtlCommand)call.Program;
}
