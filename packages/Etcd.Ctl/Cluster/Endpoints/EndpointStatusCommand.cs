using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Cluster.Endpoints;

/// <summary><c>endpoint status</c>: version, size, leader and raft's state of each member.</summary>
internal sealed class EndpointStatusCommand : ClientCommand
{
    private readonly Flag<bool> _cluster = EndpointList.ClusterFlag();

    public EndpointStatusCommand()
        : base("status", "Shows the version, database size and Raft status of each endpoint") => Add(_cluster);

    public override string Details => """
        Shows the version, database size and Raft status of each endpoint.

        Columns in the simple format: endpoint, ID, version, storage version, database size, size in use, percentage not in use, quota,
        is leader, is learner, Raft term, Raft index, applied index, errors, downgrade target version, downgrade enabled.
        """;

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        await using var server = ServerConnection.Open(call);
        var all = new List<(string, StatusResponse)>();
        bool hasFailed = false;
        foreach (string endpoint in await EndpointList.ReadAsync(server, call, _cluster, cancellation))
        {
            try
            {
                all.Add((endpoint, await new Maintenance.MaintenanceClient(server.At(endpoint)).StatusAsync(new StatusRequest(), cancellationToken: cancellation)));
            }
            catch (EtcdException e)
            {
                hasFailed = true;
                call.Terminal.Error.WriteLine($"Failed to get the status of endpoint {endpoint} ({ErrorMessages.TextOf(e)})");
            }
        }

        server.Print(EndpointStatusOutput.Answer(all, server.Style));
        if (hasFailed)
            throw new CommandFailedException(ExitCodes.Error);
    }
}
