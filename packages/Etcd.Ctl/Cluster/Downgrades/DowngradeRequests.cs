using Etcd.CommandLine;
using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.Ctl.Connection;
using Etcd.Ctl.Output;
using Etcd.Protocol.Etcdserverpb;
using DowngradeAction = Etcd.Protocol.Etcdserverpb.DowngradeRequest.Types.DowngradeAction;

namespace Etcd.Ctl.Cluster.Downgrades;

/// <summary>Code that the downgrade commands share.</summary>
internal static class DowngradeRequests
{
    /// <summary>Reads the only argument: the target version.</summary>
    /// <exception cref="CommandFailedException">There is not exactly one argument.</exception>
    public static string VersionOf(IReadOnlyList<string> arguments) => arguments switch
    {
        [] => throw new CommandFailedException(ExitCodes.BadArguments, "TARGET_VERSION not provided"),
        [""] => throw new CommandFailedException(ExitCodes.BadArguments, "target version not provided"),
        [string version] => version,
        _ => throw new CommandFailedException(ExitCodes.BadArguments, "too many arguments"),
    };

    /// <summary>Sends a request and prints the response.</summary>
    public static async Task SendAsync(Invocation call, DowngradeAction action, string version, CancellationToken cancellation)
    {
        await using var server = ServerConnection.Open(call);
        var request = new DowngradeRequest { Action = action, Version = version };
        DowngradeResponse response = await server.Maintenance.DowngradeAsync(request, cancellationToken: cancellation);
        server.Print(new CommandOutput
        {
            Simple = o => o.WriteLine($"Downgrade {action.ToString().ToLowerInvariant()} success, cluster version {response.Version}"),
            Json = json => json.Object(null, () =>
            {
                HeaderOutput.Member(json, response.Header);
                json.Text("version", response.Version);
            }),
            Protobuf = o => HeaderOutput.Protobuf(o, response),
        });
    }
}
