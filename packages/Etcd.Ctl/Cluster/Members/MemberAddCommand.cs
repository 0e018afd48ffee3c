using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Cluster.Members;

/// <summary><c>member add NAME</c>: also shows the settings that the new member starts with.</summary>
internal sealed class MemberAddCommand : ClientCommand
{
    private readonly Flag<string> _peerUrls = Flag.Urls("peer-urls", "the member's peer URLs, comma-separated");
    private readonly Flag<bool> _learner = Flag.Switch("learner", "add the member as a non-voting learner");

    public MemberAddCommand()
        : base("add <memberName> [options]", "Adds a member")
    {
        Add(_peerUrls, _learner);
    }

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        string name = NameOf(call.Arguments);
        string urls = call.Get(_peerUrls);
        var request = new MemberAddRequest { PeerURLs = { PeerUrls.Parse(urls) }, IsLearner = call.Get(_learner) };
        await using var server = ServerConnection.Open(call);
        MemberAddResponse response = await server.Members.MemberAddAsync(request, cancellationToken: cancellation);
        server.Print(MemberOutput.OfChange(
            response, response.Header, response.Members, server.Style, o => Simple(o, response, name, urls), response.Member));
    }

    private static string NameOf(IReadOnlyList<string> arguments)
    {
        if (arguments.Count == 1)
            return arguments[0];

        IEnumerable<string> urls = arguments.Where(a => a.StartsWith("http", StringComparison.OrdinalIgnoreCase));
        throw Refusals.BadArguments(
            arguments.Count == 0
                ? "member name not provided"
                : "too many arguments" + string.Concat(urls.Select(u => $", did you mean --peer-urls={u}")));
    }

    private static void Simple(ByteOutput output, MemberAddResponse response, string name, string urls)
    {
        string role = response.Member.IsLearner ? " as learner " : " ";
        output.WriteLine($"Member {MemberOutput.Padded(response.Member.ID)} added{role}to cluster {MemberOutput.Padded(response.Header.ClusterId)}");
        output.WriteLine();

        IEnumerable<string> cluster = response.Members.SelectMany(m => m.PeerURLs.Select(u => $"{(m.ID == response.Member.ID ? name : m.Name)}={u}"));
        output.WriteLine($"ETCD_NAME={GoText.Quote(name)}");
        output.WriteLine($"ETCD_INITIAL_CLUSTER={GoText.Quote(string.Join(',', cluster))}");
        output.WriteLine($"ETCD_INITIAL_ADVERTISE_PEER_URLS={GoText.Quote(urls)}");
        output.WriteLine("ETCD_INITIAL_CLUSTER_STATE=\"existing\"");
    }
}
