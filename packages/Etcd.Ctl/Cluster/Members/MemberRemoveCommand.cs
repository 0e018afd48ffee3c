using Etcd.CommandLine.Commands;
using Etcd.Ctl.Connection;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Cluster.Members;

/// <summary><c>member remove ID</c>.</summary>
internal sealed class MemberRemoveCommand() : ClientCommand("remove <memberID>", "Removes a member")
{
    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        ulong id = MemberOutput.ParseId(call);
        await using var server = ServerConnection.Open(call);
        MemberRemoveResponse response = await server.Members.MemberRemoveAsync(new MemberRemoveRequest { ID = id }, cancellationToken: cancellation);
        server.Print(MemberOutput.OfChange(response, response.Header, response.Members, server.Style, o => o.WriteLine(
            $"Member {MemberOutput.Padded(id)} removed from cluster {MemberOutput.Padded(response.Header.ClusterId)}")));
    }
}
