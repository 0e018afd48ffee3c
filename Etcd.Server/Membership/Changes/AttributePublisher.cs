using Etcd.Protocol.Errors;
using Etcd.Server.Commands;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Membership.Changes;

/// <summary>
/// Publishes this member's attributes through the log (<see cref="AttributesCommand"/>): at startup, and again when a member that ran etcd
/// is converted or leaves.
/// <para>etcd drops <see cref="Member.HasExtensions"/> when it applies the attributes, and sends its state without it. Once the last such member
/// is converted or removed, every other member publishes again, later in the log, so that all members learn it. This terminates, because a
/// member reacts to each change of another one at most once.</para>
/// </summary>
/// <param name="node">The node.</param>
/// <param name="cluster">The members.</param>
/// <param name="self">This member.</param>
/// <param name="name">The member's name.</param>
/// <param name="clientUrls">The member's client URLs.</param>
/// <param name="clock">The clock.</param>
/// <param name="log">The log.</param>
/// <param name="stop">Cancelled when the member stops.</param>
internal sealed class AttributePublisher(
    MemberNode node, ClusterState cluster, MemberId self, string name, string[] clientUrls, TimeProvider clock, ILogger log, CancellationToken stop)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(Limits.HeartbeatMilliseconds);

    private IReadOnlyList<Member> _seen = [];
    private MemberId[] _onEtcd = [];
    private volatile Task? _publication;

    /// <summary>Proposes the attributes until they are applied. Fails only if the member stops.</summary>
    public Task PublishAsync()
    {
        // Before the proposal, because later changes may follow it in the log.
        _onEtcd = OnEtcd(cluster.Current.Members);
        return _publication = ProposeUntilAppliedAsync();
    }

    /// <summary>Called once per heartbeat interval.</summary>
    public void Tick()
    {
        IReadOnlyList<Member> now = cluster.Current.Members;
        if (ReferenceEquals(now, _seen) || _publication is not { IsCompletedSuccessfully: true })
            return;

        _seen = now;
        MemberId[] onEtcd = OnEtcd(now);
        if (_onEtcd.Except(onEtcd).Any())
            _ = PublishAgainAsync();
        else
            _onEtcd = onEtcd;
    }

    // A member without client URLs has not published anything yet; initial members have names from the start.
    private MemberId[] OnEtcd(IReadOnlyList<Member> members) =>
        [.. members.Where(m => m.Id != self && m.ClientUrls.Count > 0 && !m.HasExtensions).Select(static m => m.Id)];

    private async Task PublishAgainAsync()
    {
        try
        {
            await PublishAsync();
        }
        catch (Exception e) when (e is EtcdErrorException or OperationCanceledException)
        {
            // The member stops.
        }
    }

    private async Task ProposeUntilAppliedAsync()
    {
        byte[] bytes = AttributesCommand.Encode(self, name, clientUrls);
        while (true)
        {
            try
            {
                // A proposal that is forwarded to the leader may get lost, especially while the members are still connecting.
                await node.ProposeAsync(RaftCommand.Create(RaftCommandKind.ClusterMemberAttrSet, bytes))
                    .WaitAsync(Timeout, clock, stop);
                break;
            }
            catch (TimeoutException)
            {
                MembershipLogMessages.PublishFailed(log, self.ToString(), EtcdErrors.Timeout.Text);
            }
            catch (EtcdErrorException e) when (e.Error != EtcdErrors.Stopped)
            {
                // No quorum yet, or the disk stalls. Retry: the entry may be applied twice. An outage is logged once, elsewhere.
                if (node.Outage is null)
                    MembershipLogMessages.PublishFailed(log, self.ToString(), e.Error.Text);

                await Task.Delay(RetryDelay, clock, stop);
            }
        }

        MembershipLogMessages.Published(
            log, self.ToString(), name, clientUrls, cluster.ClusterId.ToString("x", System.Globalization.CultureInfo.InvariantCulture));
    }
}
