using System.Net.Http.Headers;
using Etcd.Server.Diagnostics.ConnectionErrors;

namespace Etcd.Server.Peers.Http;

/// <summary>
/// Sends messages as single requests while no stream is open. Sends one at a time to keep them in order. If one fails, drops all queued ones: they
/// would be outdated by the time the member is reachable again.
/// </summary>
internal sealed class PipelineSender(PeerContext context, PeerLink link, CancellationToken stopping)
{
    private int _kicks;
    private volatile Task _running = Task.CompletedTask;

    /// <summary>Completes when the last request has ended. Use it only after stopping.</summary>
    public Task Ended => _running;

    /// <summary>Signals that there may be messages to send. Any thread.</summary>
    public void Kick()
    {
        if (link.Outbox.Pipeline.IsEmpty)
            return;

        if (Interlocked.Increment(ref _kicks) == 1)
            _running = Task.Run(SendAllAsync);
    }

    private async Task SendAllAsync()
    {
        int answered;
        do
        {
            answered = Volatile.Read(ref _kicks);
            while (!stopping.IsCancellationRequested && link.Outbox.Pipeline.Take(out PipelineItem item))
                await SendAsync(item);
        }
        while (Interlocked.Add(ref _kicks, -answered) != 0);
    }

    private async Task SendAsync(PipelineItem item)
    {
        string url = link.Urls.Pick();
        try
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            limit.CancelAfter(context.Options.DialTimeout + context.Options.StreamTimeout);
            using HttpRequestMessage request = context.Http.NewRequest(HttpMethod.Post, url, PeerPaths.Pipeline, context.Identity);
            request.Content = new ByteArrayContent(item.Bytes);
            request.Content.Headers.ContentType = new MediaTypeHeaderValue("application/protobuf");
            using HttpResponseMessage answer = await context.Http.Requests.SendAsync(request, limit.Token);
            await PeerResponseReader.CheckPostAsync(context, link.Member, item.From, answer, limit.Token);
            link.Activate();
            link.Traffic.SentBytes.Add(item.Bytes.Length);
        }
        catch (Exception) when (stopping.IsCancellationRequested)
        {
            // Stopped.
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException or FormatException)
        {
            link.Urls.Unreachable(url);
            link.OnRequestFailed($"failed to write {link.Member} on pipeline ({ConnectionErrorText.OfRequest(e, url)})");
            link.Outbox.Pipeline.Clear();
            link.ReportLost();
            context.Inbox.ReportInterrupted(link.Member);
        }
    }
}
