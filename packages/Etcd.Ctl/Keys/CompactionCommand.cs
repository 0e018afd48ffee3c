using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Keys;

/// <summary><c>compaction REVISION</c>: removes the history before a revision.</summary>
internal sealed class CompactionCommand : ClientCommand
{
    private readonly Flag<bool> _physical = Flag.Switch("physical", "wait until the old revisions are physically removed");

    public CompactionCommand()
        : base("compaction [options] <revision>", "Removes the history before a revision", CommandGroups.Keys) => Add(_physical);

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        string argument = call.RequireArguments(1, "compaction command needs 1 argument")[0];
        long revision = Refusals.Parse(argument, GoValue.ParseInt64, reason => reason, ExitCodes.Error);
        var request = new CompactionRequest { Revision = revision, Physical = call.Get(_physical) };
        await using var server = ServerConnection.Open(call);
        await server.Keys.CompactAsync(request, cancellationToken: cancellation);
        call.Terminal.Output.WriteLine($"compacted revision {GoText.Number(request.Revision)}");
    }
}
