using System.Diagnostics;
using Etcd.Client;
using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Etcd.Ctl.Cluster.Endpoints;
using Etcd.Ctl.Connection;
using Etcd.Protocol.Etcdserverpb;

namespace Etcd.Ctl.Cluster;

/// <summary><c>defrag</c>: defragments one member after another, because an etcd member serves nothing meanwhile.</summary>
internal sealed class DefragCommand : ClientCommand
{
    private readonly Flag<bool> _cluster = EndpointList.ClusterFlag();

    public DefragCommand()
        : base("defrag", "Reclaims unused disk space, one member at a time", CommandGroups.Maintenance) => Add(_cluster);

    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        await using var server = ServerConnection.Open(call);
        bool hasFailed = false;
        foreach (string endpoint in await EndpointList.ReadAsync(server, call, _cluster, cancellation))
        {
            long started = Stopwatch.GetTimestamp();
            string Took() => GoText.Duration(Stopwatch.GetElapsedTime(started));
            try
            {
                await new Maintenance.MaintenanceClient(server.At(endpoint)).DefragmentAsync(new DefragmentRequest(), cancellationToken: cancellation);
                call.Terminal.Output.WriteLine($"Finished defragmenting etcd member[{endpoint}]. took {Took()}");
                call.Terminal.Output.Flush();
            }
            catch (EtcdException e)
            {
                hasFailed = true;
                call.Terminal.Error.WriteLine($"Failed to defragment etcd member[{endpoint}]. took {Took()}. ({ErrorMessages.TextOf(e)})");
            }
        }

        if (hasFailed)
            throw new CommandFailedException(ExitCodes.Error);
    }
}
