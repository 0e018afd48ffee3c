using System.IO.Pipelines;
using System.Net.Sockets;
using Etcd.Server.Diagnostics.ConnectionErrors;
using Etcd.Server.Peers.Codec;
using Etcd.Server.Primitives;
using Microsoft.AspNetCore.Connections.Features;
using Microsoft.AspNetCore.Http;

namespace Etcd.Server.Peers.Http;

/// <summary>
/// A connection on which another member receives messages from this one. After adding to the outbox, callers call <see cref="Kick"/>. If no write is
/// in progress, the caller writes itself, which saves a single message a thread switch. Messages added while a write waits for the network are sent
/// together, with one flush. Any thread.
/// </summary>
/// <remarks>
/// Only the reader can replace a stream, and etcd's reader notices a dead one only after 30 seconds, by TCP keepalive. So etcd's stream is never
/// given up during an outage, when no reset can reach it. TCP resumes it, or <see cref="ResetIfStuck"/> ends it once the network is back.
/// </remarks>
internal sealed class PeerStreamWriter : IDisposable
{
    // The write timeout applies to each chunk, so that a backlog on a slow link is not mistaken for a dead connection.
    private const int WriteBytesMax = 256 * 1024;

    private readonly PeerContext _context;
    private readonly PeerLink _link;
    private readonly StreamOutbox _outbox;
    private readonly HttpContext _http;
    private readonly IConnectionLifetimeFeature? _connection;
    private readonly Socket? _socket;
    private readonly PipeWriter _body;
    private readonly CancellationTokenSource _cut = new();
    private readonly TaskCompletionSource _ended = new(TaskCreationOptions.RunContinuationsAsynchronously);
    private readonly int _number;
    private SendBuffer _sending = new();

    // Calls that the current writer has not handled yet; the caller that raises it to 1 becomes the writer. After the end it stays above zero,
    // so that nobody writes again.
    private int _kicks;
    private long _writeStarted;
    private volatile string? _closedBy;

    /// <summary>Replaces the previous connection.</summary>
    /// <param name="context">The shared context.</param>
    /// <param name="link">The other member.</param>
    /// <param name="kind">The stream.</param>
    /// <param name="http">The request whose response body is the stream.</param>
    public PeerStreamWriter(PeerContext context, PeerLink link, StreamKind kind, HttpContext http)
    {
        _context = context;
        _link = link;
        Kind = kind;
        _outbox = link.Outbox[kind];
        _http = http;
        _connection = http.Features.Get<IConnectionLifetimeFeature>();
        _socket = http.Features.Get<IConnectionSocketFeature>()?.Socket;
        // Only this server sends the header, and its reader probes a silent stream every second.
        if (_socket is not null && http.Request.Headers.ContainsKey(PeerHeaders.Process))
            TcpOptions.FailWhenStuck(_socket, context.Options.StuckTimeout);

        _body = http.Response.BodyWriter;
        _number = _outbox.Attach(out bool lost);
        if (lost)
            link.ReportLost();
    }

    public StreamKind Kind { get; }

    private TimeSpan? UnacknowledgedFor => _socket is null ? null : TcpOptions.UnacknowledgedFor(_socket);

    /// <summary>Runs until the connection ends. Nothing uses the request afterwards.</summary>
    public async Task RunAsync()
    {
        using CancellationTokenRegistration gone = _http.RequestAborted.UnsafeRegister(
            static s => ((PeerStreamWriter)s!).Close("the connection was closed by the remote peer"), this);
        await _ended.Task;
    }

    /// <summary>Call it after the connection has ended.</summary>
    public void Dispose()
    {
        // Do not dispose the other token source: a late Close may still use it, and it holds no resources.
        _sending.Dispose();
    }

    /// <summary>Signals that there may be messages to write.</summary>
    public void Kick()
    {
        if (Interlocked.Increment(ref _kicks) == 1)
            _ = WriteAsync();
    }

    /// <summary>Called periodically: sends a heartbeat, and closes a connection whose reader is reachable but accepts no data.</summary>
    public void Tick()
    {
        if (_context.IsOver(Volatile.Read(ref _writeStarted), _context.Options.WriteTimeout) && UnacknowledgedFor is null)
        {
            Reset();
            return;
        }

        _outbox.AddHeartbeat(_number);
        Kick();
    }

    /// <summary>
    /// Call it when the member has responded on another connection. After a long outage, TCP's next retransmission may be as far away as the
    /// outage has lasted, whereas a reset makes the reader redial immediately. A shorter one is left to TCP, which loses no messages.
    /// </summary>
    public void ResetIfStuck()
    {
        if (UnacknowledgedFor >= _context.Options.WriteTimeout)
            Reset();
    }

    /// <summary>Closes the stream. Repeated calls have no effect.</summary>
    /// <param name="reason">Logged.</param>
    public void Close(string reason)
    {
        if (Interlocked.CompareExchange(ref _closedBy, reason, null) is not null)
            return;

        if (_outbox.Detach(_number, out bool lost))
        {
            PeerLogMessages.StreamDetached(_context.Log, Name(Kind), _link.Member.ToString(), reason);
            _context.Inbox.ReportInterrupted(_link.Member);
        }

        if (lost)
            _link.ReportLost();

        _cut.Cancel();
        if (Interlocked.Increment(ref _kicks) == 1)
            End();
    }

    /// <summary>etcd's name for a stream in its logs.</summary>
    public static string Name(StreamKind kind) => kind == StreamKind.MsgApp ? "stream MsgApp v2" : "stream Message";

    private async Task WriteAsync()
    {
        try
        {
            int answered;
            do
            {
                answered = Volatile.Read(ref _kicks);
                while (_closedBy is null && _outbox.Take(_number, ref _sending))
                {
                    for (int at = 0; at < _sending.Length && _closedBy is null; at += WriteBytesMax)
                    {
                        ReadOnlyMemory<byte> piece = _sending.Written.Slice(at, Math.Min(WriteBytesMax, _sending.Length - at));
                        Volatile.Write(ref _writeStarted, _context.Clock.GetTimestamp());
                        FlushResult result = await _body.WriteAsync(piece, _cut.Token);
                        Volatile.Write(ref _writeStarted, 0);
                        _link.Traffic.SentBytes.Add(piece.Length);
                        if (result.IsCompleted)
                            Close("the connection was closed by the remote peer");
                    }

                    _sending.Clear();
                }

                if (_closedBy is not null)
                {
                    End();
                    return;
                }
            }
            while (Interlocked.Add(ref _kicks, -answered) != 0);
        }
        catch (Exception e)
        {
            if (_closedBy is null)
            {
                _link.Traffic.SentFailures.Add();
                _link.Deactivate($"failed to write {_link.Member} on {Name(Kind)} ({ConnectionErrorText.Of(e)})");
                _context.Inbox.ReportUnreachable(_link.Member);
            }

            // This thread is still the writer, so Close leaves the cleanup to it.
            Close(ConnectionErrorText.Of(e));
            End();
        }
    }

    private void Reset()
    {
        if (_socket is not null)
            TcpOptions.ResetOnClose(_socket);

        Close("i/o timeout");
        // Abort the connection, not the request: Kestrel may reuse the request's objects as soon as it has ended.
        _connection?.Abort();
    }

    private void End() => _ended.TrySetResult();
}
