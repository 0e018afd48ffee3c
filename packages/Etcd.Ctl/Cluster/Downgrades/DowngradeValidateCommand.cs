using Etcd.CommandLine.Commands;
using DowngradeAction = Etcd.Protocol.Etcdserverpb.DowngradeRequest.Types.DowngradeAction;

namespace Etcd.Ctl.Cluster.Downgrades;

/// <summary><c>downgrade validate VERSION</c>.</summary>
internal sealed class DowngradeValidateCommand() : ClientCommand("validate <TARGET_VERSION>", "Checks whether the cluster can be downgraded to a version")
{
    public override Task RunAsync(Invocation call, CancellationToken cancellation) =>
        DowngradeRequests.SendAsync(call, DowngradeAction.Validate, DowngradeRequests.VersionOf(call.Arguments), cancellation);
}
