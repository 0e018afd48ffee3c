using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Keys;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Cluster.Members;

/// <summary><c>member list</c>.</summary>
internal sealed class MemberListCommand : ClientCommand
{
    private readonly Flag<string> _consistency = Flag.Text(
        "consistency", "l (linearizable) or s (serializable, possibly stale)", "l", null, "l", "s");

    public MemberListCommand()
        : base("list", "Lists the members") => Add(_consistency);

    public override string Details => """
        Lists the members.

        Columns in the simple format: ID, status, name, peer URLs, client URLs, is learner.
        """;

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        var request = new MemberListRequest { Linearizable = !GetCommand.IsSerializable(call.Get(_consistency)) };
        await using var server = ServerConnection.Open(call);
        server.Print(MemberOutput.OfList(await server.Members.MemberListAsync(request, cancellationToken: cancellation), server.Style));
    }
}
