using System.Collections.Frozen;
using System.Net;
using Etcd.Server.Hosting;
using Etcd.Server.Io;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots.Transfer;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Peers.Http;

/// <summary>
/// Connects to the other members over HTTP, with the protocol of etcd's members (rafthttp). Each member opens two streams to every other one, and
/// receives messages on them; it sends on the streams that the others have opened to it. So this class opens streams, and <see cref="PeerEndpoints"/>
/// passes it those that others open. Call <see cref="Start"/> first.
/// </summary>
internal sealed class PeerTransport : IPeerConnections, IPeerDirectory
{
    // How often per timeout to send heartbeats and check timeouts.
    private const int TicksPerTimeout = 3;

    private readonly PeerTransportOptions _options;
    private readonly PeerHttp _http;
    private readonly TimeProvider _clock;
    private readonly ILogger _log;
    private readonly LoggerThrottle _staleLine;
    private readonly Lock _gate = new();
    private PeerContext? _context;
    private IAsyncDisposable? _ticker;
    private FrozenDictionary<MemberId, PeerLink> _peers = FrozenDictionary<MemberId, PeerLink>.Empty;
    private FrozenDictionary<MemberId, PeerLink> _remotes = FrozenDictionary<MemberId, PeerLink>.Empty;
    private FrozenSet<MemberId> _removed = [];
    private Task _leaving = Task.CompletedTask;
    private volatile bool _stopped;

    /// <summary>Does not connect yet.</summary>
    /// <param name="options">The settings.</param>
    /// <param name="files">The file system for received snapshots.</param>
    /// <param name="clock">The clock.</param>
    /// <param name="log">The log.</param>
    public PeerTransport(PeerTransportOptions options, IFileSystem files, TimeProvider clock, ILogger log)
    {
        _options = options;
        _clock = clock;
        _log = log;
        _staleLine = new LoggerThrottle(clock, TimeSpan.FromMinutes(1));
        _http = new PeerHttp(options.DialTimeout, options.Tls, options.LocalAddress, options.LookUp ?? ResolveAsync)
        {
            OnDialed = options.OnDialed,
            StreamSilenceMax = options.ReadTimeout,
        };
        Snapshots = new SnapshotFolder(files, options.SnapshotFolder);
        Calls = new PeerCalls(_http, options.Identity);
        SecondProcessLine = new LoggerThrottle(clock, TimeSpan.FromSeconds(10));
    }

    /// <summary>This member's identity.</summary>
    public PeerIdentity Identity => _options.Identity;

    /// <summary>Sends requests to other members; usable before <see cref="Start"/>.</summary>
    public IPeerCalls Calls { get; }

    /// <summary>Throttles the log lines about a refused second process with a member's ID, which redials continuously.</summary>
    public LoggerThrottle SecondProcessLine { get; }

    /// <summary>The metrics.</summary>
    public PeerMetrics Metrics { get; } = new();

    /// <summary>The folder for received snapshots.</summary>
    public SnapshotFolder Snapshots { get; }

    /// <summary>The shared context; null before <see cref="Start"/>.</summary>
    public PeerContext? Context => Volatile.Read(ref _context);

    /// <summary>Whether it no longer accepts messages from other members.</summary>
    public bool IsStopped => _stopped;

    /// <summary>The number of connected members.</summary>
    public int ActivePeers => Volatile.Read(ref _peers).Values.Count(p => p.ActiveFor is not null);

    /// <inheritdoc/>
    public bool IsReceivingSnapshotFrom(MemberId member) =>
        Volatile.Read(ref _peers).GetValueOrDefault(member)?.Traffic.SnapshotsBeingReceived.Value > 0;

    /// <summary>Starts to accept messages. Call it once, before any other method of <see cref="IPeerTransport"/>.</summary>
    /// <param name="inbox">Receives the messages.</param>
    public void Start(IPeerInbox inbox)
    {
        Invariant.Check(_context is null, "the way to the peers is started once");
        TimeSpan tick = _options.StreamTimeout / TicksPerTimeout;
        Volatile.Write(ref _context, new PeerContext(_options, inbox, this, _http, _clock, Metrics, _log));
        _ticker = Ticker.Start("etcd-link", Tick, tick, _clock);
    }

    /// <inheritdoc/>
    public void Send(ReadOnlySpan<Message> messages)
    {
        foreach (ref readonly Message message in messages)
        {
            if (Find(message.To) is not { } link)
                continue;

            if (message.Type == MessageType.Snap)
            {
                // A snapshot without content; only SendSnapshot can send it.
                Started.Inbox.ReportSnapshot(message.To, arrived: false);
                continue;
            }

            link.Add(message);
        }

        // Write after queueing everything, so that all messages to a member are sent together.
        foreach (ref readonly Message message in messages)
            Find(message.To)?.Kick();
    }

    /// <inheritdoc/>
    public void SendSnapshot(in Message message, ISnapshotContent content)
    {
        if (Volatile.Read(ref _peers).GetValueOrDefault(message.To) is { } link)
        {
            link.SendSnapshot(message, content);
            return;
        }

        content.Dispose();
        Started.Inbox.ReportSnapshot(message.To, arrived: false);
    }

    /// <inheritdoc/>
    public void SetPeers(IReadOnlyList<PeerAddress> peers, IReadOnlyCollection<MemberId> removed)
    {
        PeerContext context = Started;
        string self = Identity.Self.ToString();
        lock (_gate)
        {
            if (_stopped)
                return;

            var next = new Dictionary<MemberId, PeerLink>();
            List<PeerLink> leaving = [];
            foreach (PeerAddress peer in peers.Where(p => p.Member != Identity.Self && p.Urls.Count > 0))
            {
                if (_peers.TryGetValue(peer.Member, out PeerLink? link))
                {
                    if (link.Urls.Update(peer.Urls))
                        PeerLogMessages.Updated(_log, self, peer.Member.ToString(), peer.Urls);
                }
                else
                {
                    link = new PeerLink(context, peer.Member, peer.Urls, isMember: true);
                    PeerLogMessages.Added(_log, self, peer.Member.ToString(), peer.Urls);
                }

                next[peer.Member] = link;
            }

            foreach ((MemberId member, PeerLink link) in _peers.Where(p => !next.ContainsKey(p.Key)))
            {
                PeerLogMessages.Removed(_log, self, member.ToString());
                leaving.Add(link);
            }

            leaving.AddRange(_remotes.Where(r => next.ContainsKey(r.Key) || removed.Contains(r.Key)).Select(r => r.Value));
            Volatile.Write(ref _remotes, _remotes.Where(r => !leaving.Contains(r.Value)).ToFrozenDictionary());
            Volatile.Write(ref _peers, next.ToFrozenDictionary());
            Volatile.Write(ref _removed, removed.ToFrozenSet());
            Leave(leaving);
        }
    }

    /// <inheritdoc/>
    public TimeSpan? ActiveFor(MemberId member) => Volatile.Read(ref _peers).GetValueOrDefault(member)?.ActiveFor;

    /// <inheritdoc/>
    public bool IsMember(MemberId member) => Volatile.Read(ref _peers).ContainsKey(member);

    /// <inheritdoc/>
    public bool IsRemoved(MemberId member) => Volatile.Read(ref _removed).Contains(member);

    /// <summary>Returns the link to a member; null if there is none.</summary>
    public PeerLink? Peer(MemberId member) => Volatile.Read(ref _peers).GetValueOrDefault(member);

    /// <summary>
    /// Adds an unknown sender, so that it gets responses at the URLs in its headers. Otherwise this member could not catch up if it is the one that
    /// is behind.
    /// </summary>
    /// <param name="head">The sender's headers.</param>
    public void AddRemote(in PeerRequestHead head)
    {
        if (head.Urls is not { Length: > 0 } text || !PeerIdentity.TryParseId(head.From, out MemberId from) || from == Identity.Self
            || Find(from) is not null || IsRemoved(from))
        {
            return;
        }

        string[] urls = text.Split(',');
        if (!urls.All(IsUrl))
            return;

        lock (_gate)
        {
            if (_stopped || Find(from) is not null || _remotes.Count >= Limits.PeerRemotesMax)
                return;

            PeerLogMessages.AddedRemote(_log, Identity.Self.ToString(), from.ToString(), urls);
            var link = new PeerLink(Started, from, urls, isMember: false);
            Volatile.Write(ref _remotes, _remotes.Append(new(from, link)).ToFrozenDictionary());
        }
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        Task leaving;
        lock (_gate)
        {
            _stopped = true;
            Leave([.. _peers.Values, .. _remotes.Values]);
            leaving = _leaving;
        }

        await leaving;
        if (_ticker is not null)
            await _ticker.DisposeAsync();

        _http.Dispose();
    }

    private PeerContext Started
    {
        get
        {
            PeerContext? context = Context;
            Invariant.Check(context is not null, "the way to the peers was started before it is used");
            return context;
        }
    }

    private static bool IsUrl(string text)
    {
        try
        {
            EtcdUrl.Parse(text);
            return true;
        }
        catch (FormatException)
        {
            return false;
        }
    }

    private PeerLink? Find(MemberId member) =>
        Volatile.Read(ref _peers).GetValueOrDefault(member) ?? Volatile.Read(ref _remotes).GetValueOrDefault(member);

    private void Leave(List<PeerLink> links)
    {
        if (links.Count > 0)
            _leaving = Task.WhenAll([_leaving, .. links.Select(l => Task.Run(async () => await l.DisposeAsync()))]);
    }

    private Task<IPAddress[]> ResolveAsync(string host, CancellationToken cancellation) => HostNames.ResolveAsync(
        host,
        stale =>
        {
            if (_staleLine.IsDue())
                PeerLogMessages.StaleAddresses(_log, stale);
        },
        cancellation);

    private void Tick()
    {
        foreach (PeerLink link in Volatile.Read(ref _peers).Values)
            link.Tick();
    }
}
