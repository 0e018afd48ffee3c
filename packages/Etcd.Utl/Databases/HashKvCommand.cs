using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Server.Storage;
using Etcd.Utl.DataDirectories;

namespace Etcd.Utl.Databases;

/// <summary><c>hashkv FILE</c>: the hash of the history, by which members are compared.</summary>
internal sealed class HashKvCommand : ConsoleCommand
{
    private readonly Flag<long> _rev = Flag.Number("rev", "last revision to hash (0 for the latest)");
    private readonly DataDirectoryFlags _folder = new();

    public HashKvCommand()
        : base("hashkv <filename>", "Prints the key history hash of a snapshot, database or data directory")
    {
        Add(_rev);
        Add(_folder.WalDir);
        Add(_folder.Uncommitted);
    }

    public override Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        call.RequireArguments(1);
        _ = UtlCommand.FormatOf(call);
        using IDatabase database = _folder.OpenDatabase(call, call.Arguments[0]);
        UtlCommand.Write(call, AnswerOf(OfflineHashKv.Compute(database, call.Get(_rev))));
        return Task.CompletedTask;
    }

    private static CommandOutput AnswerOf(HistoryHash hash)
    {
        string[] cells = [GoText.Number((ulong)hash.Hash), GoText.Number(hash.Revision), GoText.Number(hash.CompactRevision)];
        return new CommandOutput
        {
            Simple = output => output.WriteLine(string.Join(", ", cells)),
            Table = () => new TextTable(["hash", "hash revision", "compact revision"], [cells]),
            Fields = output => output.WriteLine($"\"Hash\" : {cells[0]}\n\"Hash revision\" : {cells[1]}\n\"Compact revision\" : {cells[2]}"),
            Json = json => json.Object(null, () =>
            {
                json.Number("hash", (ulong)hash.Hash, always: true);
                json.Number("hashRevision", hash.Revision, always: true);
                json.Number("compactRevision", hash.CompactRevision, always: true);
            }),
        };
    }
}
