using Etcd.Protocol.Errors;
using Etcd.Server;
using Etcd.Server.Io;
using Etcd.Server.Peers;
using Etcd.Server.Peers.Codec;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.TestKit.Members;

namespace Etcd.VirtualTime.Tests.Engine;

/// <summary>A member's connections to its peers, from a start to the next kill. They have latency, and fail only when a member dies.</summary>
internal sealed class VirtualPeers(World world, MemberId self, VirtualMember[] cluster) : UnreachablePeers, IPeerConnections
{
    private readonly Queue<(ServerMember To, byte[] Message)> _sent = new();
    private readonly long _started = world.Clock.GetTimestamp();

    public IPeerCalls Calls => this;

    public PeerMetrics Metrics { get; } = new();

    public int ActivePeers => Running.Count(member => member.MemberId != self);

    private IEnumerable<ServerMember> Running => cluster.Select(static member => member.Running).OfType<ServerMember>();

    public void Start(IPeerInbox inbox)
    {
    }

    public void SetPeers(IReadOnlyList<PeerAddress> peers, IReadOnlyCollection<MemberId> removed)
    {
    }

    public TimeSpan? ActiveFor(MemberId member) => Find(member) is null ? null : world.Clock.GetElapsedTime(_started);

    public void Send(ReadOnlySpan<Message> messages)
    {
        foreach (ref readonly Message message in messages)
        {
            if (Find(self) is not { } sender)
                return;
            if (Find(message.To) is not { } to)
            {
                sender.Node.ReportUnreachable(message.To);
                continue;
            }

            byte[] bytes = new byte[MessageCodec.Size(message)];
            MessageCodec.Write(bytes, message);
            _sent.Enqueue((to, bytes));
            world.Send(bytes.Length, world.PeerLatency == TimeSpan.Zero ? DeliverNext : () => world.After(world.PeerLatency, DeliverNext));
        }
    }

    public void SendSnapshot(in Message message, ISnapshotContent content) => throw new NotSupportedException("A member fell too far behind.");

    public override Task<long[]> RenewAsync(IReadOnlyList<string> leaderUrls, LeaseId[] leases, CancellationToken cancellation) =>
        AskAsync(leaderUrls, other => other.PeerServices.RenewAsync(leases, cancellation));

    public override Task<PeerLease> LeaseTimeToLiveAsync(IReadOnlyList<string> leaderUrls, LeaseId lease, bool withKeys, CancellationToken cancellation) =>
        AskAsync(leaderUrls, async other => await other.PeerServices.LeaseTimeToLiveAsync(lease, withKeys, cancellation));

    public override Task<PeerVersions> VersionAsync(IReadOnlyList<string> urls, CancellationToken cancellation) =>
        AskAsync(urls, static other => Task.FromResult(new PeerVersions(other.ServerVersion, other.ClusterVersion ?? "not_decided", null)));

    public ValueTask DisposeAsync()
    {
        _sent.Clear();
        foreach (ServerMember other in Running)
        {
            other.Node.ReportInterrupted(self);
            world.Send(0, () => other.Node.ReportRefused(self));
        }

        return ValueTask.CompletedTask;
    }

    private ServerMember? Find(MemberId id) => Array.Find(cluster, member => member.Running?.MemberId == id)?.Running;

    private void DeliverNext()
    {
        if (_sent.TryDequeue(out (ServerMember To, byte[] Message) next) && Find(next.To.MemberId) == next.To)
            next.To.Node.Deliver(MessageCodec.Read(next.Message));
    }

    private async Task<T> AskAsync<T>(IReadOnlyList<string> urls, Func<ServerMember, Task<T>> serve)
    {
        await Task.Delay(TimeSpan.FromMilliseconds(1) + (2 * world.PeerLatency), world.Clock);
        try
        {
            return await serve(Array.Find(cluster, member => member.Url == urls[0])?.Running ?? throw new PeerCallException("connection refused"));
        }
        catch (EtcdErrorException e) when (e.Error != EtcdErrors.LeaseNotFound && e.Error != EtcdErrors.Timeout)
        {
            // Only those two have an HTTP status of their own.
            throw new PeerCallException(e.Error.Text);
        }
    }
}
