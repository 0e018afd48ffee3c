using Etcd.Client;
using Etcd.TestKit.Processes;

namespace Etcd.Interop.Tests.Snapshots;

/// <summary>Goal: a running member of this project takes over keys and leases from a member of etcd that runs, too.</summary>
[Needs("etcd")]
public sealed class EtcdSnapshotTests
{
    private static CancellationToken Token => TestContext.Current.CancellationToken;

    [Fact]
    public async Task A_snapshot_goes_straight_from_etcd_into_a_running_member()
    {
        await using ServerProcess etcd = await ServerProcess.StartAsync(ServerProgram.Real, [], Token);
        await using ServerProcess ours = await ServerProcess.StartAsync(ServerProgram.Ours, [], Token);
        await RichHistory.WriteAsync(etcd.ClientUrl, Token);
        await using var from = new EtcdClient(etcd.ClientUrl);
        await using var to = new EtcdClient(ours.ClientUrl);
        await to.Kv.PutAsync("not in etcd", "", cancellationToken: Token);

        await using EtcdSnapshotStream snapshot = await from.Maintenance.SnapshotAsync(cancellationToken: Token);
        await using EtcdPreparedRestore prepared = await to.Maintenance.PrepareRestoreAsync(snapshot, cancellationToken: Token);
        EtcdRestoreResult restored = await prepared.SwitchExactAsync(cancellationToken: Token);

        StateDescription there = await StateDescription.OfAsync(etcd.ClientUrl, Token);
        StateDescription here = await StateDescription.OfAsync(ours.ClientUrl, Token);
        Assert.Equal(there.Revision, prepared.Revision);
        Assert.Equal(restored.Revision, here.Revision);
        Assert.Equal(KeysAndLeases(there), KeysAndLeases(here));
    }

    /// <summary>The newest keys and all leases, without the revision and the hashes of the history, which a restore leaves behind.</summary>
    private static string[] KeysAndLeases(StateDescription state) =>
    [
        state.Lines.First(line => line.StartsWith($"{state.Revision}: ", StringComparison.Ordinal)).Split(": ")[1],
        .. state.Lines.Where(line => line.StartsWith("lease ", StringComparison.Ordinal)),
    ];
}
