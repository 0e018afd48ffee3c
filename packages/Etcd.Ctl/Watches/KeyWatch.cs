using System.Runtime.CompilerServices;
using Etcd.Client;
using Etcd.Ctl.Connection;
using Etcd.Protocol.Etcdserverpb;
using Grpc.Core;

namespace Etcd.Ctl.Watches;

/// <summary>
/// One watch. If its connection is lost, it resumes on another member after the last change that it has shown. Reading and requesting
/// progress may happen concurrently.
/// </summary>
/// <param name="server">The members.</param>
/// <param name="request">What to watch. Its start revision advances as changes are read.</param>
internal sealed class KeyWatch(ServerConnection server, WatchCreateRequest request)
{
    private const int RefusedTokensMax = 3;

    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromSeconds(2);

    private readonly Lock _gate = new();

    // Completes once the member has accepted the watch, or with null if the member has ended it.
    private TaskCompletionSource<IClientStreamWriter<WatchRequest>?> _requests = NewRequests();
    private Task _asking = Task.CompletedTask;
    private int _refusedTokens;
    private bool _isProgressWanted;

    /// <summary>Why the member has not accepted the watch; null if it has.</summary>
    public string? Refusal { get; private set; }

    /// <summary>Yields the member's responses, except the one that confirms the watch. Ends after the response that cancels it.</summary>
    public async IAsyncEnumerable<WatchResponse> ReadAsync([EnumeratorCancellation] CancellationToken cancellation)
    {
        // The stream ends whenever its token expires. Without progress notifications, an idle watch would resume at a compacted revision.
        await using Timer? progress = server.Settings.Options.TokenFile is null ? null : new(_ => RequestProgressAsync(cancellation), null, ProgressInterval, ProgressInterval);
        while (true)
        {
            using AsyncDuplexStreamingCall<WatchRequest, WatchResponse> stream = server.Watches.Watch(cancellationToken: cancellation);
            bool isOpen = await TryAsync(() => stream.RequestStream.WriteAsync(new WatchRequest { CreateRequest = request }, cancellation));
            while (isOpen && await TryAsync(async () => isOpen = await stream.ResponseStream.MoveNext(cancellation)) && isOpen)
            {
                WatchResponse response = stream.ResponseStream.Current;
                if (response.Canceled && MaySignInAfter(response.CancelReason))
                    break;

                if (response.Canceled)
                {
                    Refusal = response.Created ? response.CancelReason : null;
                    _requests.TrySetResult(null);
                    yield return Refusal is null ? response : new WatchResponse { Header = new ResponseHeader(), Canceled = true };
                    yield break;
                }

                if (response.Created)
                    Accepted(response, stream.RequestStream);
                else if (progress is not null && response.WatchId < 0 && !Interlocked.Exchange(ref _isProgressWanted, false))
                    Seen(response);
                else
                    yield return Seen(response);
            }

            if (_requests.Task.IsCompleted)
                _requests = NewRequests();

            await Task.Delay(Pause, cancellation);
        }
    }

    /// <summary>Requests a progress notification, as soon as the member has accepted the watch.</summary>
    public Task AskForProgressAsync(CancellationToken cancellation)
    {
        Volatile.Write(ref _isProgressWanted, true);
        return RequestProgressAsync(cancellation);
    }

    // A stream allows one write at a time.
    private Task RequestProgressAsync(CancellationToken cancellation)
    {
        lock (_gate)
            return _asking.IsCompleted ? _asking = WriteProgressRequestAsync(cancellation) : _asking;
    }

    private async Task WriteProgressRequestAsync(CancellationToken cancellation)
    {
        if (await _requests.Task.WaitAsync(cancellation) is { } requests)
            await TryAsync(() => requests.WriteAsync(new WatchRequest { ProgressRequest = new WatchProgressRequest() }, cancellation));
    }

    private static TaskCompletionSource<IClientStreamWriter<WatchRequest>?> NewRequests() => new(TaskCreationOptions.RunContinuationsAsynchronously);

    private void Accepted(WatchResponse response, IClientStreamWriter<WatchRequest> requests)
    {
        // A watch from now on must not lose what happens while it has no connection.
        if (request.StartRevision == 0)
            request.StartRevision = response.Header.Revision + 1;

        _refusedTokens = 0;
        _requests.TrySetResult(requests);
    }

    private bool MaySignInAfter(string error) => server.CanSignInAfter(error) && ++_refusedTokens <= RefusedTokensMax;

    private WatchResponse Seen(WatchResponse response)
    {
        long last = response.Events.Count > 0 ? response.Events[^1].Kv.ModRevision : response.Header.Revision;
        request.StartRevision = Math.Max(request.StartRevision, last + 1);
        return response;
    }

    private async Task<bool> TryAsync(Func<Task> act)
    {
        try
        {
            await act();
            return true;
        }
        catch (EtcdException e) when (e.IsTransient || MaySignInAfter(e.Message))
        {
            return false;
        }
    }
}
