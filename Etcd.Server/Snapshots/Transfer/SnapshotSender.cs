using System.Net;
using System.Net.Http.Headers;
using Etcd.Server.Diagnostics.ConnectionErrors;
using Etcd.Server.Io;
using Etcd.Server.Peers;
using Etcd.Server.Peers.Codec;
using Etcd.Server.Peers.Http;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Snapshots.Transfer;

/// <summary>
/// Sends snapshots to one member, each on its own thread, because writing the state blocks on the network. Gives up a transfer that makes no
/// progress for too long.
/// </summary>
internal sealed class SnapshotSender(PeerContext context, PeerLink link, CancellationToken stopping)
{
    private readonly Lock _gate = new();
    private readonly HashSet<Transfer> _transfers = [];
    private Task _ended = Task.CompletedTask;

    /// <summary>Completes when all transfers have ended. Use it only after stopping.</summary>
    public Task Ended
    {
        get
        {
            lock (_gate)
                return _ended;
        }
    }

    /// <summary>Starts a transfer. Any thread.</summary>
    /// <param name="message">The message; the sender keeps its bytes.</param>
    /// <param name="content">The state; disposed when the transfer ends.</param>
    public void Send(Message message, ISnapshotContent content)
    {
        if (stopping.IsCancellationRequested)
        {
            content.Dispose();
            context.Inbox.ReportSnapshot(link.Member, arrived: false);
            return;
        }

        lock (_gate)
        {
            Task sending = Task.Factory.StartNew(
                () => Run(message, content), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
            // Drop completed tasks, or the chain would grow with every snapshot.
            _ended = _ended.IsCompleted ? sending : Task.WhenAll(_ended, sending);
        }
    }

    /// <summary>Call regularly: gives up transfers that make no progress.</summary>
    public void Tick()
    {
        lock (_gate)
        {
            foreach (Transfer transfer in _transfers)
            {
                if (context.IsOver(Volatile.Read(ref transfer.LastProgress), context.Options.SnapshotStall))
                    transfer.Cut.Cancel();
            }
        }
    }

    private void Run(in Message message, ISnapshotContent content)
    {
        ulong index = message.Snapshot?.Index.Value ?? 0;
        using ISnapshotContent disposed = content;
        using var transfer = new Transfer(CancellationTokenSource.CreateLinkedTokenSource(stopping));
        using var head = new SendBuffer();
        MessageStreamEncoder.Frame(context.Identity.History?.WithOwnHistory(message) ?? message, head);
        long bytes = head.Length;
        string url = link.Urls.Pick();
        long started = context.Clock.GetTimestamp();
        link.Traffic.BeginSendSnapshot();
        string? failure = null;
        try
        {
            bytes += content.Length;
            PeerLogMessages.SendingSnapshot(context.Log, index, link.Member.ToString(), bytes);
            transfer.LastProgress = context.Clock.GetTimestamp();
            lock (_gate)
                _transfers.Add(transfer);

            Post(url, new SnapshotBody(head, content, () => Volatile.Write(ref transfer.LastProgress, context.Clock.GetTimestamp())),
                transfer.Cut.Token);
        }
        catch (Exception e)
        {
            // Whatever went wrong, raft must learn that the follower did not get the snapshot.
            failure = stopping.IsCancellationRequested ? "stopped" : ConnectionErrorText.OfRequest(e, url);
        }
        finally
        {
            lock (_gate)
                _transfers.Remove(transfer);
        }

        link.Traffic.EndSendSnapshot(failure is null, context.Clock.GetElapsedTime(started));
        if (failure is null)
        {
            link.Activate();
            link.Traffic.SentBytes.Add(bytes);
            PeerLogMessages.SentSnapshot(context.Log, index, link.Member.ToString(), bytes);
        }
        else
        {
            PeerLogMessages.SnapshotNotSent(context.Log, index, link.Member.ToString(), bytes, failure);
            link.Urls.Unreachable(url);
            link.OnRequestFailed($"failed to post {link.Member} on sendMsgSnap ({failure})");
            link.ReportLost();
        }

        context.Inbox.ReportSnapshot(link.Member, failure is null);
    }

    private void Post(string url, SnapshotBody body, CancellationToken cancellation)
    {
        using HttpRequestMessage request = context.Http.NewRequest(HttpMethod.Post, url, PeerPaths.Snapshot, context.Identity);
        request.Content = body;
        request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/octet-stream");
        using HttpResponseMessage answer = context.Http.Requests.Send(request, cancellation);
        PeerResponseReader.CheckPost(context, link.Member, answer, cancellation);
    }

    private sealed class Transfer(CancellationTokenSource cut) : IDisposable
    {
        public long LastProgress;

        public CancellationTokenSource Cut { get; } = cut;

        public void Dispose() => Cut.Dispose();
    }

    /// <summary>The length of the message, the message, then the state.</summary>
    private sealed class SnapshotBody(SendBuffer head, ISnapshotContent content, Action progressed) : HttpContent
    {
        protected override void SerializeToStream(Stream stream, TransportContext? context, CancellationToken cancellationToken)
        {
            progressed();
            stream.Write(head.Written.Span);
            using var progress = new ProgressStream(stream, progressed);
            content.WriteTo(progress);
        }

        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context)
        {
            SerializeToStream(stream, context, CancellationToken.None);
            return Task.CompletedTask;
        }

        protected override bool TryComputeLength(out long length)
        {
            length = head.Length + content.Length;
            return true;
        }
    }

    /// <summary>Forwards writes and reports each one.</summary>
    private sealed class ProgressStream(Stream inner, Action progressed) : SpanStream
    {
        public override bool CanWrite => true;

        public override void Flush() => inner.Flush();

        public override void Write(ReadOnlySpan<byte> buffer)
        {
            inner.Write(buffer);
            progressed();
        }
    }
}
