namespace Etcd.Client;

/// <summary>Runs work that is cancelled when the session ends or the caller's token fires.</summary>
internal static class SessionCalls
{
    /// <exception cref="EtcdSessionLostException">The session is lost.</exception>
    /// <exception cref="OperationCanceledException">The caller's token was cancelled.</exception>
    public static async ValueTask<T> RunAsync<T>(EtcdSession session, Func<CancellationToken, ValueTask<T>> work, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        // Reading the connection throws for a fake session from EtcdModelFactory.
        _ = session.Connection;
        if (session.LostToken.IsCancellationRequested || session.IsLost)
            throw new EtcdSessionLostException(session.LeaseId);

        using var ending = CancellationTokenSource.CreateLinkedTokenSource(cancellation, session.LostToken);
        try
        {
            return await work(ending.Token).ConfigureAwait(false);
        }
        catch (OperationCanceledException e) when (ending.IsCancellationRequested)
        {
            throw cancellation.IsCancellationRequested
                ? new OperationCanceledException(e.Message, e, cancellation)
                : new EtcdSessionLostException(session.LeaseId);
        }
        catch (EtcdLeaseNotFoundException)
        {
            // The server can know that the lease is gone before a renewal shows it.
            throw new EtcdSessionLostException(session.LeaseId);
        }
    }
}
