using Etcd.Protocol.Errors;
using Etcd.Protocol.Membershippb;
using Etcd.Server.Commands;
using Etcd.Server.Node;
using Google.Protobuf;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Membership.Versions;

/// <summary>
/// Starts and cancels downgrades, with etcd's checks in etcd's order (server/etcdserver/version.Manager): the version's syntax, then, after a
/// linearizable read, that the step is permitted and that no downgrade is in progress. Any thread.
/// </summary>
/// <param name="node">The node.</param>
/// <param name="cluster">The members.</param>
/// <param name="log">Logs rejections and changes.</param>
internal sealed class Downgrades(MemberNode node, ClusterState cluster, ILogger log) : IDowngrades
{
    /// <inheritdoc/>
    public Downgrade Current => cluster.Current.Downgrade ?? Downgrade.None;

    private string Agreed => cluster.Current.Version ?? throw EtcdErrors.ClusterVersionUnavailable.ToException();

    /// <inheritdoc/>
    public async Task<string> ValidateAsync(string version, CancellationToken cancellation)
    {
        Version target = Parse(version);
        string agreed = Agreed;
        await CheckAsync(target, cancellation);
        return agreed;
    }

    /// <inheritdoc/>
    public async Task<string> EnableAsync(string version, CancellationToken cancellation)
    {
        try
        {
            Version target = Parse(version);
            await CheckAsync(target, cancellation);
            // The leader may lower the version before this call returns.
            string agreed = Agreed;
            await SetAsync(new Downgrade(DowngradeRules.Text(target)), cancellation);
            return agreed;
        }
        catch (EtcdErrorException e)
        {
            MembershipLogMessages.DowngradeRefused(log, e.Error.Text);
            throw;
        }
    }

    /// <inheritdoc/>
    public async Task<string> CancelAsync(CancellationToken cancellation)
    {
        await node.LinearizeAsync(cancellation);
        if (Current.IsEnabled)
        {
            await SetAsync(Downgrade.None, cancellation);
        }
        else
        {
            MembershipLogMessages.DowngradeCancelRefused(log, EtcdErrors.NoInflightDowngrade.Text);
        }

        return Agreed;
    }

    /// <summary>Writes the start or the end of a downgrade to the log.</summary>
    /// <param name="downgrade">The downgrade; <see cref="Downgrade.None"/> to end it.</param>
    /// <param name="cancellation">Cancels the wait.</param>
    public async Task SetAsync(Downgrade downgrade, CancellationToken cancellation)
    {
        var request = new DowngradeInfoSetRequest { Enabled = downgrade.IsEnabled, Ver = downgrade.Target };
        await node.ProposeAsync(RaftCommand.Create(RaftCommandKind.DowngradeInfoSet, request.ToByteArray()))
            .WaitAsync(cancellation);
    }

    private static Version Parse(string version) =>
        DowngradeRules.ParseTarget(version) ?? throw EtcdErrors.WrongDowngradeVersionFormat.ToException();

    private async Task CheckAsync(Version target, CancellationToken cancellation)
    {
        await node.LinearizeAsync(cancellation);
        if (Primitives.ClaimedVersion.Number(Agreed) is not { } agreed || !DowngradeRules.IsValid(agreed, target))
            throw EtcdErrors.InvalidDowngradeTargetVersion.ToException();

        if (Current.IsEnabled)
            throw EtcdErrors.DowngradeInProcess.ToException();
    }
}
