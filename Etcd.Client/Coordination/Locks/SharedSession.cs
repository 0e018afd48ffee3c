using Etcd.Protocol.Threading;

namespace Etcd.Client;

/// <summary>A session for many users. It is opened for the first one, and replaced for the next one after a loss. Safe for concurrent use.</summary>
internal sealed class SharedSession(IEtcdLeases leases, TimeSpan timeToLive) : IAsyncDisposable
{
    private readonly Lock _gate = new();
    private readonly CancellationTokenSource _ending = new();
    private Task<EtcdSession>? _current;
    private bool _isDisposed;

    /// <summary>Returns a session that is not lost.</summary>
    /// <exception cref="EtcdException">No session could be opened.</exception>
    public Task<EtcdSession> GetAsync(CancellationToken cancellation)
    {
        lock (_gate)
        {
            ObjectDisposedException.ThrowIf(_isDisposed, typeof(EtcdLocks));
            if (_current is null || (_current.IsCompleted && !(_current.IsCompletedSuccessfully && !_current.Result.IsLost)))
                _current = Open();
            return _current.WaitAsync(cancellation);
        }
    }

    /// <summary>
    /// Ends the session if the cluster no longer has its lease, which the client would notice only at the next renewal. If somebody has only deleted a
    /// key, the session and its other locks live on.
    /// </summary>
    public async ValueTask CheckAsync(EtcdSession session, CancellationToken cancellation)
    {
        if (await leases.TimeToLiveAsync(session.LeaseId, cancellationToken: cancellation).ConfigureAwait(false) is null)
            await session.DisposeAsync().ConfigureAwait(false);
    }

    public async ValueTask DisposeAsync()
    {
        Task<EtcdSession>? last;
        lock (_gate)
        {
            if (_isDisposed)
                return;
            _isDisposed = true;
            last = _current;
        }

        await _ending.CancelAsync().ConfigureAwait(false);
        if (last is null)
            return;
        await ((Task)last).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (last.IsCompletedSuccessfully)
            await last.Result.DisposeAsync().ConfigureAwait(false);
    }

    // The session is opened without any user's token, so that a user who cancels does not cancel it for the others.
    private Task<EtcdSession> Open()
    {
        Task<EtcdSession> opening = Background.Run(OpenAsync);
        _ = opening.ContinueWith(
            static task => task.Exception, CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
        return opening;
    }

    private async Task<EtcdSession> OpenAsync()
    {
        try
        {
            return await leases.CreateSessionAsync(timeToLive, _ending.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (_ending.IsCancellationRequested)
        {
            throw new ObjectDisposedException(typeof(EtcdLocks).FullName);
        }
    }
}
