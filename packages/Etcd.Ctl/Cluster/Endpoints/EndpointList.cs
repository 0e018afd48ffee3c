using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Cluster.Endpoints;

/// <summary>Selects the endpoints that a per-member command calls.</summary>
internal static class EndpointList
{
    /// <summary>The flag that asks for all members.</summary>
    public static Flag<bool> ClusterFlag() => Flag.Switch("cluster", "use the advertised client URLs of all members");

    /// <summary>Returns the endpoints of --endpoints or, with --cluster, all that the members advertise.</summary>
    /// <exception cref="CommandFailedException">The members cannot be listed.</exception>
    public static async Task<IReadOnlyList<string>> ReadAsync(ServerConnection server, Invocation call, Flag<bool> cluster, CancellationToken cancellation)
    {
        if (!call.Get(cluster))
            return server.Settings.Endpoints;

        try
        {
            MemberListResponse response = await server.Members.MemberListAsync(new MemberListRequest { Linearizable = true }, cancellationToken: cancellation);
            return [.. response.Members.SelectMany(m => m.ClientURLs)];
        }
        catch (EtcdException e)
        {
            throw ErrorMessages.Of(e, wrap: text => $"failed to fetch endpoints from etcd cluster member list: {text}");
        }
    }

    /// <summary>Writes the endpoints' responses as a JSON list, or null if there are no responses, as Go does.</summary>
    public static void Json<T>(GoJson json, IReadOnlyCollection<T> answers, Action<T> write)
    {
        if (answers.Count == 0)
            json.Null();
        else
            json.List(null, answers, (_, answer) => write(answer));
    }
}
