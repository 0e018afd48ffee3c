using System.Net.Sockets;
using Etcd.Server.Diagnostics.ConnectionErrors;
using Etcd.Server.Primitives;

namespace Etcd.Server.Peers.Http;

/// <summary>
/// Finds out whether a member's process is gone when its last stream ends. The end alone proves nothing, so all its URLs must also refuse
/// a new connection. Both readers have finished by then, so no buffered message follows the report. Any thread.
/// </summary>
internal sealed class PeerExitDetector(PeerContext context, PeerLink link)
{
    // A process that shuts down closes its streams before its listener.
    private const int Attempts = 3;

    private volatile TaskCompletionSource _disconnected = TaskSource.New();
    private int _streams;

    private bool IsDisconnected => Volatile.Read(ref _streams) == 0;

    public void OnStreamOpened() => Interlocked.Increment(ref _streams);

    /// <summary>Call after the stream's last message was delivered.</summary>
    public void OnStreamEnded()
    {
        if (Interlocked.Decrement(ref _streams) == 0)
            _disconnected.TrySetResult();
    }

    /// <summary>Runs until stopped.</summary>
    public async Task RunAsync(CancellationToken stopping)
    {
        while (!stopping.IsCancellationRequested)
        {
            await _disconnected.Task.WaitAsync(stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            _disconnected = TaskSource.New();
            for (int i = 0; i < Attempts && IsDisconnected && !stopping.IsCancellationRequested; i++)
            {
                bool[] refusals = await Task.WhenAll(link.Urls.All().Select(url => RefusesAsync(url, stopping)));
                if (Array.TrueForAll(refusals, static refuses => refuses) && IsDisconnected)
                {
                    context.Inbox.ReportRefused(link.Member);
                    break;
                }

                await Task.Delay(context.Options.RedialInterval, context.Clock, stopping)
                    .ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            }
        }
    }

    /// <summary>A proxy without a backend accepts the connection and then closes it, during the TLS handshake or the request.</summary>
    private static bool IsRefusal(Exception? failure) => failure switch
    {
        null or OperationCanceledException => false,
        SocketException socket => socket.SocketErrorCode is SocketError.ConnectionRefused or SocketError.ConnectionReset
            or SocketError.ConnectionAborted or SocketError.NotConnected or SocketError.Shutdown,
        HttpIOException http => http.HttpRequestError == HttpRequestError.ResponseEnded,
        // How TLS reports the end of the stream.
        ConnectionFailure { InnerException: IOException { InnerException: null } } => true,
        _ => IsRefusal(failure.InnerException),
    };

    private async Task<bool> RefusesAsync(string url, CancellationToken stopping)
    {
        try
        {
            using var limit = CancellationTokenSource.CreateLinkedTokenSource(stopping);
            limit.CancelAfter(context.Options.DialTimeout);
            using HttpRequestMessage request = context.Http.NewRequest(HttpMethod.Get, url, PeerPaths.Probing);
            request.Options.Set(PeerHttp.FailsFast, true);
            using HttpResponseMessage response = await context.Http.Streams.SendAsync(request, limit.Token);
            return false;
        }
        catch (Exception e) when (e is HttpRequestException or IOException or OperationCanceledException or FormatException)
        {
            return IsRefusal(e);
        }
    }
}
