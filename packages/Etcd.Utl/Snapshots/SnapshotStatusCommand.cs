using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Utl.Databases;
using Etcd.Utl.DataDirectories;

namespace Etcd.Utl.Snapshots;

/// <summary><c>snapshot status FILE</c>: checks a snapshot, and says what is in it.</summary>
internal sealed class SnapshotStatusCommand : ConsoleCommand
{
    private readonly DataDirectoryFlags _folder = new();

    public SnapshotStatusCommand()
        : base("status <filename>", "Verifies a snapshot, database or data directory and shows its status")
    {
        Add(_folder.WalDir);
        Add(_folder.Uncommitted);
    }

    public override Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        if (call.Arguments.Count != 1)
            throw new CommandFailedException(ExitCodes.BadArguments, "snapshot status requires exactly one argument");

        _ = UtlCommand.FormatOf(call);
        using IDatabase database = _folder.OpenDatabase(call, call.Arguments[0]);
        UtlCommand.Write(call, AnswerOf(DatabaseStatus.Of(database)));
        return Task.CompletedTask;
    }

    internal static CommandOutput AnswerOf(DatabaseStatus status)
    {
        string[] cells =
        [
            GoText.Hex(status.Hash), GoText.Number(status.Revision), GoText.Number(status.TotalKey), GoText.Size((ulong)status.TotalSize), status.Version,
        ];
        return new CommandOutput
        {
            Simple = output => output.WriteLine(string.Join(", ", cells)),
            Table = () => new TextTable(["hash", "revision", "total keys", "total size", "version"], [cells]),
            Fields = output => output.WriteLine(
                $"\"Hash\" : {status.Hash}\n\"Revision\" : {status.Revision}\n\"Keys\" : {status.TotalKey}\n\"Size\" : {status.TotalSize}\n\"Version\" : {status.Version}"),
            Json = json => json.Object(null, () =>
            {
                json.Number("hash", (ulong)status.Hash, always: true);
                json.Number("revision", status.Revision, always: true);
                json.Number("totalKey", status.TotalKey, always: true);
                json.Number("totalSize", status.TotalSize, always: true);
                json.Text("version", status.Version, always: true);
            }),
        };
    }
}
