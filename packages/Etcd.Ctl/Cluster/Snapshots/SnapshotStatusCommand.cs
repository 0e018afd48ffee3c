using Etcd.CommandLine.Commands;
using Etcd.Ctl.Connection;
using Etcd.Utl.Databases;
using Etcd.Utl.DataDirectories;

namespace Etcd.Ctl.Cluster.Snapshots;

/// <summary>
/// <c>snapshot status FILE</c>. Unlike etcdutl's command, it does not accept data directories, which would need much of the server.
/// </summary>
internal sealed class SnapshotStatusCommand() : ConsoleCommand("status <filename>", "Verifies a snapshot and shows its status")
{
    public override Task RunAsync(Invocation call, CancellationToken cancellation)
    {
        call.RequireArguments(1, "snapshot status requires exactly one argument");
        using var database = EtcdDatabase.OpenVerified(call.Arguments[0], LockWait.Default);
        Utl.Snapshots.SnapshotStatusCommand.AnswerOf(DatabaseStatus.Of(database))
            .Write(call.Get(GlobalFlags.Of(call).WriteOut), call.Terminal.Output);
        return Task.CompletedTask;
    }
}
