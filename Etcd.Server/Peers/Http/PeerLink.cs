using Etcd.Server.Primitives;
using Etcd.Server.Raft;
using Etcd.Server.Snapshots.Transfer;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Peers.Http;

/// <summary>The link to one other member: the streams in both directions, single requests, snapshots and probes. Any thread.</summary>
internal sealed class PeerLink : IAsyncDisposable
{
    private readonly PeerContext _context;
    private readonly PeerStatus _status;
    private readonly LoggerThrottle _droppedLine;
    private readonly PipelineSender _pipeline;
    private readonly SnapshotSender _snapshots;
    private readonly PeerStreamWriter?[] _attached = new PeerStreamWriter?[2];
    private readonly PeerStreamReader[] _readers = [];
    private readonly PeerProber? _prober;
    private readonly CancellationTokenSource _stopping = new();
    private readonly Task[] _loops = [];

    /// <summary>Starts to connect.</summary>
    /// <param name="context">The shared context.</param>
    /// <param name="member">The other member.</param>
    /// <param name="urls">Its peer URLs.</param>
    /// <param name="isMember">Whether this member knows it as part of the cluster. If not, only responses are sent to it, as single requests.</param>
    public PeerLink(PeerContext context, MemberId member, IReadOnlyList<string> urls, bool isMember)
    {
        _context = context;
        Outbox = new PeerOutbox(context.Options.QueueBytes);
        Member = member;
        Traffic = context.Metrics[member];
        Urls = new UrlPicker(urls);
        _status = new PeerStatus(context.Clock);
        _droppedLine = new LoggerThrottle(context.Clock, TimeSpan.FromSeconds(1));
        _pipeline = new PipelineSender(context, this, _stopping.Token);
        _snapshots = new SnapshotSender(context, this, _stopping.Token);
        if (isMember)
        {
            var refusals = new PeerExitDetector(context, this);
            _readers = [new(context, this, StreamKind.MsgApp, refusals), new(context, this, StreamKind.Message, refusals)];
            _prober = new PeerProber(context, this);
            _loops =
            [
                .. _readers.Select(r => Task.Run(() => r.RunAsync(_stopping.Token))),
                Task.Run(() => _prober.RunAsync(_stopping.Token)),
                Task.Run(() => refusals.RunAsync(_stopping.Token)),
            ];
        }
    }

    public MemberId Member { get; }

    public PeerTraffic Traffic { get; }

    public UrlPicker Urls { get; }

    /// <summary>Messages waiting to be sent.</summary>
    public PeerOutbox Outbox { get; }

    /// <summary>How long it has been connected; null if it is not.</summary>
    public TimeSpan? ActiveFor => _status.ActiveFor;

    /// <summary>The process from which a stream is open; null if there is none, or it runs etcd.</summary>
    public string? ProcessAtUrl => _readers.Select(static reader => reader.Process).FirstOrDefault(static process => process is not null);

    /// <summary>Queues a message; call <see cref="Kick"/> afterwards.</summary>
    public void Add(in Message message)
    {
        if (Outbox.Add(message) != PeerChannel.Dropped)
            return;

        if (_droppedLine.IsDue())
        {
            PeerLogMessages.Dropped(
                _context.Log, message.Type.ToString(), _context.Identity.Self.ToString(),
                message.From.ToString(), Member.ToString(), ActiveFor is not null);
        }

        ReportLost();
    }

    /// <inheritdoc cref="PeerProber.AskProcessAsync"/>
    public Task<string?> AskProcessAsync(CancellationToken cancellation) => _prober!.AskProcessAsync(cancellation);

    public void CloseStreamsFrom(string process)
    {
        foreach (PeerStreamReader reader in _readers.Where(reader => reader.Process == process))
            reader.Close();
    }

    /// <summary>Signals that messages were queued.</summary>
    public void Kick()
    {
        Volatile.Read(ref _attached[0])?.Kick();
        Volatile.Read(ref _attached[1])?.Kick();
        _pipeline.Kick();
    }

    /// <summary>Sends a snapshot on its own thread.</summary>
    public void SendSnapshot(in Message message, Io.ISnapshotContent content) => _snapshots.Send(message, content);

    /// <summary>Serves a stream that the other member has opened, until it ends.</summary>
    public async Task ServeStreamAsync(StreamKind kind, HttpContext http)
    {
        using var stream = new PeerStreamWriter(_context, this, kind, http);
        PeerLogMessages.StreamAttached(_context.Log, _context.Identity.Self.ToString(), Member.ToString(), PeerStreamWriter.Name(kind));
        Interlocked.Exchange(ref _attached[(int)kind], stream)?.Close("replaced by a newer connection");
        if (_stopping.IsCancellationRequested)
            stream.Close("stopped");

        Activate();
        _context.Inbox.ReportInterrupted(Member);
        stream.Kick();
        await stream.RunAsync();
        Interlocked.CompareExchange(ref _attached[(int)kind], null, stream);
    }

    /// <summary>Called periodically: sends heartbeats and checks timeouts.</summary>
    public void Tick()
    {
        Volatile.Read(ref _attached[0])?.Tick();
        Volatile.Read(ref _attached[1])?.Tick();
        _snapshots.Tick();
        foreach (PeerStreamReader reader in _readers)
            reader.Tick();
    }

    /// <summary>Reports that the member was reached.</summary>
    public void Activate()
    {
        foreach (PeerStreamReader reader in _readers)
            reader.OnReached();

        ResetStuckStreams();
        if (_status.Activate())
        {
            Traffic.BecameActive();
            PeerLogMessages.Active(_context.Log, Member.ToString());
        }
    }

    /// <inheritdoc cref="PeerStreamWriter.ResetIfStuck"/>
    public void ResetStuckStreams()
    {
        Volatile.Read(ref _attached[0])?.ResetIfStuck();
        Volatile.Read(ref _attached[1])?.ResetIfStuck();
    }

    /// <summary>Reports that the member could not be reached.</summary>
    /// <param name="reason">Logged.</param>
    public void Deactivate(string reason)
    {
        if (_status.Deactivate())
        {
            Traffic.BecameInactive();
            PeerLogMessages.Inactive(_context.Log, Member.ToString(), reason);
        }
        else
        {
            PeerLogMessages.InactiveAgain(_context.Log, Member.ToString(), reason);
        }
    }

    /// <summary>
    /// Reports that a single request has failed. This is ignored while all streams are open: the request may be older than the streams,
    /// and nothing would mark the member as active again.
    /// </summary>
    /// <param name="reason">Logged.</param>
    public void OnRequestFailed(string reason)
    {
        if (AreStreamsOpen())
        {
            PeerLogMessages.InactiveAgain(_context.Log, Member.ToString(), reason);
            return;
        }

        Deactivate(reason);
        // The last stream may have opened since the check.
        if (AreStreamsOpen())
            Activate();

        bool AreStreamsOpen() => _readers is [{ IsOpen: true }, { IsOpen: true }] && _attached is [not null, not null];
    }

    /// <summary>Reports that messages to it were lost.</summary>
    public void ReportLost()
    {
        Traffic.SentFailures.Add();
        _context.Inbox.ReportUnreachable(Member);
    }

    /// <inheritdoc/>
    public async ValueTask DisposeAsync()
    {
        await _stopping.CancelAsync();
        Volatile.Read(ref _attached[0])?.Close("stopped");
        Volatile.Read(ref _attached[1])?.Close("stopped");
        await Task.WhenAll(_loops);
        await _pipeline.Ended;
        await _snapshots.Ended;
        if (_status.Deactivate())
            Traffic.BecameInactive();

        Outbox.Dispose();
    }
}
