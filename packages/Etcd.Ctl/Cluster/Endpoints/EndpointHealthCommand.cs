using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Connection;

namespace Etcd.Ctl.Cluster.Endpoints;

/// <summary><c>endpoint health</c>: asks all members at once, and fails if one of them is not healthy.</summary>
internal sealed class EndpointHealthCommand : ClientCommand
{
    private static readonly string[] Columns = ["endpoint", "health", "took", "error"];

    private readonly Flag<bool> _cluster = EndpointList.ClusterFlag();

    public EndpointHealthCommand()
        : base("health", "Checks the health of each endpoint") => Add(_cluster);

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        await using var server = ServerConnection.Open(call);
        IReadOnlyList<string> endpoints = await EndpointList.ReadAsync(server, call, _cluster, cancellation);
        var all = new List<EndpointHealth>();
        await foreach (Task<EndpointHealth> health in Task.WhenEach(endpoints.Select(e => EndpointHealth.ReadAsync(server, e, cancellation))))
            all.Add(await health);

        server.Print(new CommandOutput
        {
            Simple = o => Simple(o, call.Terminal.Error, all),
            Fields = o => Fields(o, all),
            Json = json => json.List(null, all, Json),
            Table = () => new TextTable(Columns, all.Select(h => new[] { h.Endpoint, GoText.Bool(h.IsHealthy), h.Took, h.Error })),
        });
        if (!all.TrueForAll(h => h.IsHealthy))
            throw new CommandFailedException(ExitCodes.Error, "unhealthy cluster");
    }

    private static void Simple(ByteOutput output, ByteOutput error, List<EndpointHealth> all)
    {
        foreach (EndpointHealth health in all)
        {
            if (health.IsHealthy)
                output.WriteLine($"{health.Endpoint} is healthy: successfully committed proposal: took = {health.Took}");
            else
                error.WriteLine($"{health.Endpoint} is unhealthy: failed to commit proposal: {health.Error}");
        }
    }

    private static void Fields(ByteOutput output, List<EndpointHealth> all)
    {
        foreach (EndpointHealth health in all)
        {
            output.WriteLine($"\"Endpoint\" : {GoText.Quote(health.Endpoint)}");
            output.WriteLine($"\"Health\" : {GoText.Bool(health.IsHealthy)}");
            output.WriteLine($"\"Took\" : {health.Took}");
            output.WriteLine($"\"Error\" : {health.Error}");
            output.WriteLine();
        }
    }

    private static void Json(GoJson json, EndpointHealth health)
    {
        json.Text("endpoint", health.Endpoint);
        json.Bool("health", health.IsHealthy, always: true);
        json.Text("took", health.Took, always: true);
        json.Text("error", health.Error);
    }
}
