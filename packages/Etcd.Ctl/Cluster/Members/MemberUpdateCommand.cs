using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Cluster.Members;

/// <summary><c>member update ID</c>: changes where the others reach a member.</summary>
internal sealed class MemberUpdateCommand : ClientCommand
{
    private readonly Flag<string> _peerUrls = Flag.Urls("peer-urls", "the member's peer URLs, comma-separated");

    public MemberUpdateCommand()
        : base("update <memberID> [options]", "Changes the peer URLs of a member") => Add(_peerUrls);

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        ulong id = MemberOutput.ParseId(call);
        var request = new MemberUpdateRequest { ID = id, PeerURLs = { PeerUrls.Parse(call.Get(_peerUrls)) } };
        await using var server = ServerConnection.Open(call);
        MemberUpdateResponse response = await server.Members.MemberUpdateAsync(request, cancellationToken: cancellation);
        server.Print(MemberOutput.OfChange(response, response.Header, response.Members, server.Style, o => o.WriteLine(
            $"Member {MemberOutput.Padded(id)} updated in cluster {MemberOutput.Padded(response.Header.ClusterId)}")));
    }
}
