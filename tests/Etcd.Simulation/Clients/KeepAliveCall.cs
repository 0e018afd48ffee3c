using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Simulation.Checkers;
using Etcd.Simulation.Members;
using Grpc.Core;

namespace Etcd.Simulation.Clients;

/// <summary>A keep-alive stream. Requests wait in it as in a socket's buffer, also while the member is paused.</summary>
internal sealed class KeepAliveCall(Requester client, SimMemberProcess member, Action<long> onGone)
    : ClientRequest, IAsyncStreamReader<LeaseKeepAliveRequest>, IServerStreamWriter<LeaseKeepAliveResponse>
{
    private readonly Queue<long> _unread = new();
    private readonly Queue<(long Lease, long SentAt)> _unanswered = new();
    private readonly CallContext _call = new(client.Call.Token);
    private TaskCompletionSource? _arrival;
    private Task? _serving;

    public bool HasEnded { get; private set; }

    public int InFlight => _unanswered.Count;

    public LeaseKeepAliveRequest Current { get; private set; } = new();

    public WriteOptions? WriteOptions { get; set; }

    /// <summary>In the member's process.</summary>
    public void Open() => _serving = member.Api.KeepAliveAsync(this, this, _call);

    public void Send(IEnumerable<long> leases)
    {
        foreach (long lease in leases)
        {
            _unread.Enqueue(lease);
            _unanswered.Enqueue((lease, client.Cluster.Scheduler.Now));
        }

        member.Do(() => _arrival?.TrySetResult());
    }

    public void Cancel()
    {
        HasEnded = true;
        member.Do(_call.Cancel);
    }

    public async Task<bool> MoveNext(CancellationToken cancellationToken)
    {
        while (_unread.Count == 0)
            await (_arrival = new TaskCompletionSource()).Task.WaitAsync(cancellationToken);

        Current = new LeaseKeepAliveRequest { ID = _unread.Dequeue() };
        return true;
    }

    public Task WriteAsync(LeaseKeepAliveResponse message)
    {
        (long lease, long sentAt) = _unanswered.Dequeue();
        if (message.ID != lease)
            throw new SimulationFailure("answer", $"{client.Name}: the renewal of lease {lease} got the response for {message.ID}");

        client.Cluster.Trace.Mix(15, (ulong)lease, (ulong)message.TTL);
        if (client.Cluster.Trace.IsOn)
            client.Cluster.Trace.Say(client.Name, $"keep-alive of lease {lease} at {member.Machine.Name}: TTL {message.TTL}");

        if (message.TTL > 0)
            client.Cluster.History.OnRenewed(lease, sentAt);
        else
            onGone(lease);

        return Task.CompletedTask;
    }

    public override bool IsOver()
    {
        if (_serving is not { IsCompleted: true } served)
            return false;

        if (served.Exception?.GetBaseException() is SimulationFailure failure)
            throw failure;

        Error = ErrorOf(served, client);
        client.MustSignIn |= Error == EtcdErrors.InvalidAuthToken || Error == EtcdErrors.UserEmpty;
        HasEnded = true;
        return true;
    }

    public override void Lost() => HasEnded = true;
}
