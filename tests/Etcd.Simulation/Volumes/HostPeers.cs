using Etcd.Server.Io;
using Etcd.Server.Peers;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Simulation.Engine;
using Etcd.Simulation.Members;
using Etcd.Simulation.Network;

namespace Etcd.Simulation.Volumes;

/// <summary>
/// Stands for <c>Peers/Http</c>. A member dials each peer's URL, and receives on that stream. Snapshots, and messages without a stream, are
/// posted. Each request and response has the headers of the product's checks; a message on an open stream has none.
/// </summary>
internal sealed class HostPeers(VolumeCluster cluster, HostMember process, PeerIdentity self, Action onRemoved) : IPeerConnections
{
    private readonly List<Link> _links = [];
    private readonly Dictionary<MemberId, string> _remotes = [];
    private IReadOnlyCollection<MemberId> _removed = [];
    private int _received;

    private enum Status
    {
        Accepted,
        Refused,
        Removed,
        OtherProcess,
        SecondProcess,
        NotListening,
    }

    public IPeerCalls Calls => process.Process.Dependencies.Calls;

    public PeerMetrics Metrics { get; } = new();

    public int ActivePeers => _links.Count(static link => link.IsOpen);

    private Host Host => process.Process.Host;

    private IHistoryCheck History => self.History!;

    private IPeerInbox Inbox => process.Member.Node;

    public void Start(IPeerInbox inbox)
    {
    }

    public ValueTask DisposeAsync() => ValueTask.CompletedTask;

    public TimeSpan? ActiveFor(MemberId member) =>
        LinkTo(member) is { IsOpen: true } link ? TimeSpan.FromTicks(cluster.Scheduler.Now - link.OpenSince) : null;

    public void SetPeers(IReadOnlyList<PeerAddress> peers, IReadOnlyCollection<MemberId> removed)
    {
        _removed = removed;
        _links.RemoveAll(link => !peers.Any(peer => peer.Member == link.Member));
        foreach (PeerAddress peer in peers.Where(peer => peer.Member != self.Self && LinkTo(peer.Member) is null))
            _links.Add(new Link(peer.Member, peer.Urls[0]));

        cluster.Scheduler.After(Scheduler.Microsecond, () => process.Do(Dial));
    }

    /// <summary>Dials the peers from which no stream is open.</summary>
    public void Dial()
    {
        foreach (Link link in _links.Where(link => !link.IsOpen && link.NextDial <= cluster.Scheduler.Now))
        {
            link.NextDial = long.MaxValue;
            Request(
                link.Url,
                other => other.Is(link.Member) && other.LinkTo(self.Self) is not null,
                (status, other) => OnDialed(link, status, other));
        }
    }

    /// <summary>Closes the streams from a machine, as after a timeout.</summary>
    public void CloseStreams(Host from) => _links.FindAll(link => link.Source?.Process.Host == from).ForEach(static link => link.Open(null));

    public void Send(ReadOnlySpan<Message> messages)
    {
        foreach (ref readonly Message message in messages)
        {
            if (Observe(message) is { } url)
                Send(SimNetwork.Copied(message), url);
        }
    }

    public void SendSnapshot(in Message message, ISnapshotContent content)
    {
        (Message copy, CommittedLog log, byte[] state) = (SimNetwork.Copied(message), Host.Facts.Log, SimPeers.Written(content)!);
        copy = History.WithOwnHistory(copy);
        Request(
            Observe(copy) ?? "",
            other => other.History.AdmitsSnapshot(ref copy) && other.Receive(copy, log, state),
            (status, _) => Inbox.ReportSnapshot(copy.To, status == Status.Accepted));
    }

    private bool Is(MemberId member) => self.Self == member;

    private Link? LinkTo(MemberId member) => _links.Find(link => link.Member == member);

    /// <returns>The recipient's URL; null if it is unknown.</returns>
    private string? Observe(in Message message)
    {
        process.Checker.OnSend(message);
        cluster.Trace.Mix(1, self.Self.Value ^ message.To.Value, ((ulong)message.Type << 48) ^ message.Index.Value, message.Term.Value);
        if (cluster.Trace.IsOn)
            Host.Say("sends " + MessageText.Of(message));

        return LinkTo(message.To)?.Url ?? _remotes.GetValueOrDefault(message.To);
    }

    private void Send(Message message, string url)
    {
        CommittedLog log = Host.Facts.Log;
        if (MemberAt(url) is { } to && to.Peers.LinkTo(self.Self) is { } link && link.Source == process)
        {
            if (!Host.IsIsolated && !to.Process.Host.IsIsolated)
                to.Peers.Stream(link, message, log);

            return;
        }

        Request(url, other => other.Receive(message, log, state: null), (status, _) =>
        {
            if (status != Status.Accepted)
                Inbox.ReportUnreachable(message.To);
        });
    }

    private HostMember? MemberAt(string url) => cluster.HostAt(url)?.Process?.Running is { IsRunning: true } member ? member : null;

    /// <summary>A stream keeps its order, and stays open until it has delivered all that its process has sent.</summary>
    private void Stream(Link link, Message message, CommittedLog log)
    {
        HostMember source = link.Source!;
        long now = cluster.Scheduler.Now;
        link.Pending.Enqueue((now + cluster.Latency(), message, log));
        if (link.Pending.Count == 1)
            DeliverNext();

        void DeliverNext()
        {
            if (link.Source != source || !link.Pending.TryPeek(out (long Due, Message Message, CommittedLog Log) next))
                return;

            if (next.Due + Host.Lag > cluster.Scheduler.Now)
            {
                cluster.Scheduler.At(Math.Min(next.Due + Host.Lag, cluster.Scheduler.Now + (100 * Scheduler.Millisecond)), () => process.Do(DeliverNext));
                return;
            }

            link.Pending.Dequeue();
            cluster.Scheduler.After(0, () => process.Do(DeliverNext));
            Receive(next.Message, next.Log, state: null);
        }
    }

    private bool Receive(Message message, CommittedLog senderLog, byte[]? state)
    {
        if (!Is(message.To) || _removed.Contains(message.From))
            return false;

        if (!process.Member.Failed.IsCompleted)
            process.Checker.OnMessage(message, senderLog, process.Raft);

        if (state is null)
        {
            Inbox.Deliver(cluster.Mutation.Receive(process.Raft, message));
            return true;
        }

        string path = $"{Host.MemberDirectory}/snap/received-{++_received}.tmp";
        using (IDataFile file = Host.Disk.Open(path, FileOpenMode.CreateOrTruncate))
        {
            file.WriteAt(state, 0);
            file.FullSync();
        }

        Inbox.DeliverSnapshot(message, path);
        return true;
    }

    /// <summary>Sends a request with the headers. The peer serves it if they pass its checks, and this member then checks the response's.</summary>
    private void Request(string url, Func<HostPeers, bool> serve, Action<Status, HostMember?> done)
    {
        var request = new Greeting(process, self, self.Incarnations!.Header, History.Header, Host.Facts.Log);
        void Fail(Status status) => process.Do(() => done(status, null));
        void Lost() => Fail(Status.Refused);

        cluster.Carry(Host, url, Lost, there =>
        {
            if (there.Process is { IsListening: true } listening)
                listening.Status.OnDialed(new PeerAddress(self.Self, self.Urls), self.ClusterId);

            if (MemberAt(url) is not { } other)
            {
                Fail(there.Process is { IsListening: true } ? Status.Refused : Status.NotListening);
                return;
            }

            (Status Status, Greeting? Headers) response = (Status.Refused, null);
            other.Do(() => response = other.Peers.Serve(request, serve));
            cluster.Carry(there, Host.Url, Lost, _ => process.Do(() => done(OnResponse(response.Status, response.Headers), other)));
        });
    }

    private (Status, Greeting?) Serve(Greeting request, Func<HostPeers, bool> serve)
    {
        MemberId from = request.Identity.Self;
        if (request.Identity.ClusterId != self.ClusterId)
            return (Status.Refused, null);

        if (LinkTo(from) is { IsOpen: true } link && link.Source != request.Sender)
        {
            if (!link.Source!.IsRunning)
                cluster.Count(VolumePath.LateStream);

            // On a slow link, the probe may time out.
            string? responding = Host.Lag > 0 && cluster.Random.Chance(0.9) ? null : MemberAt(link.Url)?.Name;
            SenderProcess sender = cluster.Mutation.CheckProcess(request.Sender.Name, link.Source.Name, responding);
            if (sender != SenderProcess.Restarted)
                return (sender == SenderProcess.Second ? Status.SecondProcess : Status.OtherProcess, null);

            link.Open(null);
        }

        var response = new Greeting(process, self, self.Incarnations!.Header, Terms: null, Host.Facts.Log);
        if (!self.Incarnations.Admits(request.Incarnations))
            return (Status.Refused, response);

        string? terms = null;
        if (cluster.Mutation.ComparesTerms && !History.AdmitsRequest(request.Terms!, out terms))
            return (Status.Refused, response with { Terms = terms });

        if (_removed.Contains(from))
            return (Status.Removed, response with { Terms = terms });

        request.Sender.Checker.OnAdmitted();
        _remotes[from] = request.Identity.Urls[0];
        return (serve(this) ? Status.Accepted : Status.Refused, response with { Terms = terms });
    }

    private Status OnResponse(Status status, Greeting? response)
    {
        if (response is null)
            return status;

        if (!self.Incarnations!.Admits(response.Incarnations))
            return Status.Refused;

        if (response.Terms is not null && !History.AdmitsResponse(response.Terms))
            return Status.Refused;

        if (status == Status.Accepted)
            self.Incarnations.Learn(response.Incarnations);

        if (status == Status.Removed)
        {
            process.Checker.OnRemoved(process.Member.Applied, response.Log);
            if (History.BelievesRemoval(response.Terms))
                onRemoved();
        }

        return status;
    }

    private void OnDialed(Link link, Status status, HostMember? other)
    {
        long now = cluster.Scheduler.Now;
        if (status == Status.NotListening && link.Source is not null)
            Inbox.ReportRefused(link.Member);

        link.Open(status == Status.Accepted ? other : null);
        link.OpenSince = now;
        link.NextDial = now + cluster.Random.LogUniform(50 * Scheduler.Millisecond, Scheduler.Second);
        link.SecondSince = status is Status.SecondProcess or Status.OtherProcess ? link.SecondSince ?? now : null;
        if (link.SecondSince is not null)
            History.OnSecondProcess(link.Member, cluster.Mutation.ProvesCopy(status == Status.SecondProcess, now - link.SecondSince.Value));
    }

    /// <summary>The headers of a request or response. <paramref name="Log"/> is for the checker alone.</summary>
    private sealed record Greeting(HostMember Sender, PeerIdentity Identity, string Incarnations, string? Terms, CommittedLog Log);

    private sealed class Link(MemberId member, string url)
    {
        public MemberId Member => member;

        public string Url => url;

        /// <summary>The process that sends on the stream.</summary>
        public HostMember? Source { get; private set; }

        public Queue<(long Due, Message Message, CommittedLog Log)> Pending { get; } = [];

        public bool IsOpen => Source is { IsRunning: true } || Pending.Count > 0;

        public long OpenSince { get; set; }

        public long NextDial { get; set; }

        public long? SecondSince { get; set; }

        public void Open(HostMember? source)
        {
            Source = source;
            Pending.Clear();
        }
    }
}
