using Etcd.CommandLine.Commands;
using DowngradeAction = Etcd.Protocol.Etcdserverpb.DowngradeRequest.Types.DowngradeAction;

namespace Etcd.Ctl.Cluster.Downgrades;

/// <summary><c>downgrade enable VERSION</c>.</summary>
internal sealed class DowngradeEnableCommand() : ClientCommand("enable <TARGET_VERSION>", "Starts a downgrade, allowing members to run the target version")
{
    public override Task RunAsync(Invocation call, CancellationToken cancellation) =>
        DowngradeRequests.SendAsync(call, DowngradeAction.Enable, DowngradeRequests.VersionOf(call.Arguments), cancellation);
}
