using Etcd.CommandLine.Commands;
using DowngradeAction = Etcd.Protocol.Etcdserverpb.DowngradeRequest.Types.DowngradeAction;

namespace Etcd.Ctl.Cluster.Downgrades;

/// <summary><c>downgrade cancel</c>.</summary>
internal sealed class DowngradeCancelCommand() : ClientCommand("cancel", "Cancels a downgrade in progress")
{
    public override Task RunAsync(Invocation call, CancellationToken cancellation) => DowngradeRequests.SendAsync(call, DowngradeAction.Cancel, "", cancellation);
}
