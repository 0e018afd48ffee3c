using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;
using DowngradeAction = Etcd.Protocol.Etcdserverpb.DowngradeRequest.Types.DowngradeAction;

namespace Etcd.Ctl.Cluster;

/// <summary><c>downgrade validate VERSION</c>, <c>downgrade enable VERSION</c> or <c>downgrade cancel</c>.</summary>
internal sealed class DowngradeCommand(DowngradeAction action, string usage, string summary) : ClientCommand(usage, summary)
{
    /// <summary>Reads the only argument: the target version.</summary>
    /// <exception cref="CommandFailedException">There is not exactly one argument.</exception>
    private static string VersionOf(IReadOnlyList<string> arguments) => arguments switch
    {
        [] => throw Refusals.BadArguments("TARGET_VERSION not provided"),
        [""] => throw Refusals.BadArguments("target version not provided"),
        [string version] => version,
        _ => throw Refusals.BadArguments("too many arguments"),
    };

    /// <summary>Sends a request and prints the response.</summary>
    public override async Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        string version = action == DowngradeAction.Cancel ? "" : VersionOf(call.Arguments);
        await using var server = ServerConnection.Open(call);
        var request = new DowngradeRequest { Action = action, Version = version };
        DowngradeResponse response = await server.Maintenance.DowngradeAsync(request, cancellationToken: cancellation);
        server.Print(new CommandOutput
        {
            Simple = o => o.WriteLine($"Downgrade {action.ToString().ToLowerInvariant()} success, cluster version {response.Version}"),
            Json = HeaderOutput.JsonWith(response.Header, json => json.Text("version", response.Version)),
            Protobuf = o => HeaderOutput.Protobuf(o, response),
        });
    }
}
