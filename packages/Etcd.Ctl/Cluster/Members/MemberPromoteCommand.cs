using Etcd.CommandLine.Commands;
using Etcd.Ctl.Connection;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Cluster.Members;

/// <summary><c>member promote ID</c>.</summary>
internal sealed class MemberPromoteCommand() : ClientCommand("promote <memberID>", "Promotes a learner to a voting member")
{
    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        ulong id = MemberOutput.ParseId(call);
        await using var server = ServerConnection.Open(call);
        MemberPromoteResponse response =
            await server.Members.MemberPromoteAsync(new MemberPromoteRequest { ID = id }, cancellationToken: cancellation);
        server.Print(MemberOutput.OfChange(response, response.Header, response.Members, server.Style, o => o.WriteLine(
            $"Member {MemberOutput.Padded(id)} promoted in cluster {MemberOutput.Padded(response.Header.ClusterId)}")));
    }
}
