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
internal sealed class HostPeers(VolumeCluster cluster, HostProcess process, PeerIdentity self, Action onRemoved) : IPeerConnections
{
    private const long SecondProcessTime = 15 * Scheduler.Second;

    private readonly List<Link> _links = [];
    private readonly Dictionary<MemberId, string> _remotes = [];
    private IReadOnlyCollection<MemberId> _removed = [];
    private int _received;

    private enum Status
    {
        Accepted,
        Refused,
        Removed,
        SecondProcess,
        NotListening,
    }

    public IPeerCalls Calls => process.Calls;

    public PeerMetrics Metrics { get; } = new();

    public int ActivePeers => _links.Count(static link => link.IsOpen);

    private Host Host => process.Host;

    private IPeerInbox Inbox => process.Member!.Node;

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

        process.DoAfter(Scheduler.Microsecond, Dial);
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
    public void CloseStreams(Host from) => _links.FindAll(link => link.Source?.Host == from).ForEach(static link => link.Source = null);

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
        copy = self.History!.WithSenderTerms(copy, self.History.Header);
        Request(
            Observe(copy) ?? "",
            other => other.Receive(copy, log, state),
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
        if (!self.History!.NeedsRequest(message.Type)
            && cluster.Hosts.Find(host => host.Url == url)?.Process is { Member: not null } to && to.Peers.LinkTo(self.Self)?.Source == process)
        {
            cluster.Carry(Host, url, static () => { }, _ => to.Do(() => to.Peers.Receive(message, log, state: null)));
            return;
        }

        Request(url, other => other.Receive(message, log, state: null), (status, _) =>
        {
            if (status != Status.Accepted)
                Inbox.ReportUnreachable(message.To);
        });
    }

    private bool Receive(Message message, CommittedLog senderLog, byte[]? state)
    {
        if (!Is(message.To) || _removed.Contains(message.From))
            return false;

        if (process.Failure is null)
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
    private void Request(string url, Func<HostPeers, bool> serve, Action<Status, HostProcess?> done)
    {
        var request = new Greeting(process, self, self.Incarnations!.Header, self.History!.Header, Host.Facts.Log);
        void Fail(Status status) => process.Do(() => done(status, null));
        void Lost() => Fail(Status.Refused);

        cluster.Carry(Host, url, Lost, there =>
        {
            if (there.Process is not { Member: not null } other)
            {
                Fail(Status.NotListening);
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
        if (LinkTo(from) is { IsOpen: true } link && link.Source != request.Sender)
            return (Status.SecondProcess, null);

        var response = new Greeting(process, self, self.Incarnations!.Header, Terms: null, Host.Facts.Log);
        if (!self.Incarnations.Admits(request.Incarnations))
            return (Status.Refused, response);

        Observe(request);
        string? terms = null;
        if (cluster.Mutation.ComparesTerms && !self.History!.AdmitsRequest(request.Terms!, out terms))
            return (Status.Refused, response with { Terms = terms });

        if (_removed.Contains(from))
            return (Status.Removed, response);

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

        if (response.Terms is not null)
        {
            Observe(response);
            if (!self.History!.AdmitsResponse(response.Terms))
                return Status.Refused;
        }

        if (status == Status.Removed)
            onRemoved();

        return status;
    }

    private void Observe(Greeting greeting) => process.Checker.OnGreeting(
        greeting.Identity.Self, greeting.Log, process.Member!.Members.Where(static m => !m.IsLearner).Select(static m => m.Id).ToArray(),
        process.Member.Applied);

    private void OnDialed(Link link, Status status, HostProcess? other)
    {
        long now = cluster.Scheduler.Now;
        if (status == Status.NotListening && link.Source is not null)
            Inbox.ReportRefused(link.Member);

        (link.Source, link.OpenSince) = (status == Status.Accepted ? other : null, now);
        link.NextDial = now + cluster.Random.LogUniform(50 * Scheduler.Millisecond, Scheduler.Second);
        link.SecondSince = status == Status.SecondProcess ? link.SecondSince ?? now : null;
        if (link.SecondSince is not null)
            self.History!.OnSecondProcess(link.Member, isProven: now - link.SecondSince > SecondProcessTime);
    }

    /// <summary>The headers of a request or response. <paramref name="Log"/> is for the checker alone.</summary>
    private sealed record Greeting(HostProcess Sender, PeerIdentity Identity, string Incarnations, string? Terms, CommittedLog Log);

    private sealed class Link(MemberId member, string url)
    {
        public MemberId Member => member;

        public string Url => url;

        /// <summary>The process that sends on the stream.</summary>
        public HostProcess? Source { get; set; }

        public bool IsOpen => Source is { IsAlive: true };

        public long OpenSince { get; set; }

        public long NextDial { get; set; }

        public long? SecondSince { get; set; }
    }
}
