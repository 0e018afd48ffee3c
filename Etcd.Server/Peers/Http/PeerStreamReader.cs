using System.Net;
using Etcd.Server.Diagnostics.ConnectionErrors;
using Etcd.Server.Peers.Codec;
using Etcd.Server.Primitives;
using Etcd.Server.Raft;

namespace Etcd.Server.Peers.Http;

/// <summary>
/// Opens a stream to another member, delivers the received messages, and reopens the stream when it ends. A stream that is silent for
/// longer than the heartbeat interval allows is considered dead. Failed attempts back off until the member shows that it is back,
/// either by opening its own streams or by accepting a single request, which is how Raft messages travel meanwhile.
/// </summary>
internal sealed class PeerStreamReader(PeerContext context, PeerLink link, StreamKind kind, PeerExitDetector refusals)
{
    private static readonly Version OldestWithStreams = new(2, 1);

    private volatile CancellationTokenSource? _reading;
    private volatile TaskCompletionSource _reached = TaskSource.New();
    private volatile string? _process;
    private long _lastRead;

    /// <summary>The process that serves the open stream, if it has named itself.</summary>
    public string? Process => _process;

    public bool IsOpen => _reading is not null;

    /// <summary>Runs until stopped.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        TimeSpan least = context.Options.RedialInterval;
        TimeSpan interval = least;
        while (!stopping.IsCancellationRequested)
        {
            Task reached = (_reached = TaskSource.New()).Task;
            long dialed = context.Clock.GetTimestamp();
            bool wasOpen = await DialAndReadAsync(stopping);
            await PauseAsync(least, dialed, stopping);
            if (!wasOpen)
                await Task.WhenAny(reached, PauseAsync(interval, dialed, stopping));

            interval = wasOpen || reached.IsCompleted
                ? least
                : TimeSpan.FromTicks(Math.Min(2 * interval.Ticks, least.Ticks * Limits.PeerRedialIntervalsMax));
        }
    }

    /// <summary>The member was reached in another way, so the next attempt need not wait for long.</summary>
    public void OnReached() => _reached.TrySetResult();

    /// <summary>Called periodically: closes a silent connection.</summary>
    public void Tick()
    {
        if (context.IsOver(Volatile.Read(ref _lastRead), context.Options.ReadTimeout))
            Close();
    }

    /// <summary>Ends the open stream. Another one is dialed.</summary>
    public void Close()
    {
        Volatile.Write(ref _lastRead, 0);
        try
        {
            _reading?.Cancel();
        }
        catch (ObjectDisposedException)
        {
            // It has ended in the meantime.
        }
    }

    private async Task PauseAsync(TimeSpan interval, long since, CancellationToken stopping)
    {
        TimeSpan left = interval - context.Clock.GetElapsedTime(since);
        if (left > TimeSpan.Zero)
            await Task.Delay(left, context.Clock, stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
    }

    /// <returns>Whether the stream was opened.</returns>
    private async Task<bool> DialAndReadAsync(CancellationToken stopping)
    {
        string url = link.Urls.Pick();
        string action = "dial";
        using var reading = CancellationTokenSource.CreateLinkedTokenSource(stopping);
        try
        {
            reading.CancelAfter(context.Options.DialTimeout + context.Options.StreamTimeout);
            using HttpResponseMessage answer = await DialAsync(url, reading.Token);
            reading.CancelAfter(Timeout.InfiniteTimeSpan);
            action = "read";
            _reading = reading;
            _process = answer.Headers.TryGetValues(PeerHeaders.Process, out IEnumerable<string>? names) ? names.First() : null;
            link.Activate();
            PeerLogMessages.StreamOpened(context.Log, PeerStreamWriter.Name(kind), context.Identity.Self.ToString(), link.Member.ToString());
            Stream body = await answer.Content.ReadAsStreamAsync(reading.Token);
            await BlockingConnection.RunReaderAsync(() => Read(body), reading.Token);
            Lost("EOF");
        }
        catch (Exception) when (stopping.IsCancellationRequested)
        {
            // Stopped.
        }
        catch (Exception e) when (e is HttpRequestException or IOException or PeerFormatException or OperationCanceledException or FormatException)
        {
            string reason = ConnectionErrorText.OfRequest(e, url);
            if (action == "dial")
            {
                link.Urls.Unreachable(url);
            }
            else
            {
                Lost(reason);
            }

            link.Deactivate($"failed to {action} {link.Member} on {PeerStreamWriter.Name(kind)} ({reason})");
        }
        finally
        {
            _reading = null;
            _process = null;
            Volatile.Write(ref _lastRead, 0);
        }

        return action != "dial";
    }

    private void Lost(string reason) => PeerLogMessages.StreamLost(
        context.Log, PeerStreamWriter.Name(kind), context.Identity.Self.ToString(), link.Member.ToString(), reason);

    private async Task<HttpResponseMessage> DialAsync(string url, CancellationToken cancellation)
    {
        string path = (kind == StreamKind.MsgApp ? PeerPaths.MsgAppStream : PeerPaths.MessageStream) + "/" + context.Identity.Self;
        using HttpRequestMessage request = context.Http.NewRequest(HttpMethod.Get, url, path, context.Identity);
        request.Headers.TryAddWithoutValidation(PeerHeaders.RaftTo, link.Member.ToString());
        HttpResponseMessage answer = await context.Http.Streams.SendAsync(request, cancellation);
        try
        {
            await CheckAsync(answer, cancellation);
            return answer;
        }
        catch
        {
            answer.Dispose();
            throw;
        }
    }

    private async Task CheckAsync(HttpResponseMessage answer, CancellationToken cancellation)
    {
        if (ServerVersion(answer) < OldestWithStreams)
            throw new HttpRequestException("unsupported stream type");

        PeerResponseReader.RequireSameHistory(context, answer);
        switch (answer.StatusCode)
        {
            case HttpStatusCode.OK:
                return;
            case HttpStatusCode.Gone:
                throw PeerResponseReader.OnRemoved(context, answer);
            case HttpStatusCode.NotFound:
                throw new HttpRequestException($"peer {link.Member} failed to find local node {context.Identity.Self}");
            case HttpStatusCode.PreconditionFailed:
                string refusal = await PeerResponseReader.RefusalAsync(context, link.Member, answer, cancellation);
                if (refusal == PeerAdmission.SecondProcess)
                    context.Identity.History?.OnSecondProcess(link.Member, isProven: answer.Headers.Contains(PeerHeaders.LiveProcess));

                throw new HttpRequestException(refusal);
            default:
                throw new HttpRequestException($"unhandled http status {(int)answer.StatusCode}");
        }
    }

    private static Version ServerVersion(HttpResponseMessage answer) =>
        answer.Headers.TryGetValues(PeerHeaders.ServerVersion, out IEnumerable<string>? values)
            && ClaimedVersion.Number(values.First()) is { } version
            ? version
            : new Version(2, 0);

    private void Read(Stream body)
    {
        IStreamDecoder decoder = kind == StreamKind.MsgApp
            ? new MsgAppStreamDecoder(context.Identity.Self, link.Member)
            : new MessageStreamDecoder();
        using var buffer = new ReceiveBuffer();
        refusals.OnStreamOpened();
        try
        {
            while (ReadOnce(body, decoder, buffer))
            {
            }
        }
        finally
        {
            refusals.OnStreamEnded();
        }
    }

    /// <summary>
    /// Receives and delivers what has arrived. This is a separate method because .NET never optimizes a precompiled loop that keeps
    /// running.
    /// </summary>
    /// <returns>False at the end of the stream.</returns>
    private bool ReadOnce(Stream body, IStreamDecoder decoder, ReceiveBuffer buffer)
    {
        Volatile.Write(ref _lastRead, context.Clock.GetTimestamp());
        int read = body.Read(buffer.Free().Span);
        if (read == 0)
            return false;

        buffer.Advance(read);
        link.Traffic.ReceivedBytes.Add(read);
        while (decoder.Decode(buffer.Received, out int taken, out Message message) is var item and not StreamItem.Incomplete)
        {
            buffer.Take(taken);
            if (item == StreamItem.Message && context.Admits(message, out _))
                context.Inbox.Deliver(message);
        }

        return true;
    }
}
