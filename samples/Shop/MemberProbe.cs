using Etcd.Client;

namespace Shop;

/// <summary>Polls the status of one member.</summary>
internal sealed class MemberProbe(IEtcdClient etcd, EtcdMember member)
{
    // A busy member may take a while to respond. A member whose process has exited is detected immediately.
    private static readonly EtcdCallOptions s_callOptions = new() { Timeout = TimeSpan.FromSeconds(2) };

    private Task _asking = Task.CompletedTask;
    private Member _last = new(member.Name, Member.HasNoLeader, 0, "");
    private volatile bool _isFrozen;

    public ulong Id => member.Id;

    public Member Now => _isFrozen ? _last with { Role = Member.IsFrozen } : _last;

    /// <summary>Shows the member as frozen until it responds again. A probe alone would only notice after its timeout.</summary>
    public void MarkFrozen() => _isFrozen = true;

    /// <summary>Requests the status, unless the previous request is still pending.</summary>
    public void Ask(CancellationToken cancellationToken)
    {
        if (_asking.IsCompleted)
            _asking = AskAsync(cancellationToken);
    }

    private async Task AskAsync(CancellationToken cancellationToken)
    {
        bool wasFrozen = _isFrozen;
        try
        {
            EtcdMemberStatus status = await etcd.Maintenance.GetStatusAsync(member.ClientUrls[0], s_callOptions, cancellationToken);
            string role = status.Leader == 0 ? Member.HasNoLeader : status.Leader == member.Id ? Member.Leads : Member.Follows;

            // Right after a freeze, the old leader may still claim to lead.
            _last = new Member(member.Name, wasFrozen ? Member.Follows : role, status.Header.Revision, string.Join(", ", status.Errors));
            if (wasFrozen)
                _isFrozen = false;
        }
        catch (EtcdException)
        {
            _last = _last with { Role = Member.IsGone };
        }
        catch (OperationCanceledException)
        {
        }
    }
}
