namespace Etcd.Client;

/// <summary>
/// The token for calls: none, a fixed one, or one that is requested before the first call and again after a member refuses it. Concurrent callers
/// share one request for a new token. Safe for concurrent use.
/// </summary>
/// <param name="fixedHeaders">The headers if the token never changes; otherwise null.</param>
/// <param name="ask">Requests a token; returns null if the cluster needs none.</param>
internal sealed class TokenSource(CallHeaders? fixedHeaders, Func<CancellationToken, ValueTask<string?>>? ask) : IDisposable
{
    private readonly SemaphoreSlim _asking = new(1);
    private CallHeaders? _current = fixedHeaders;

    /// <summary>Whether a refused token can be replaced by a new one.</summary>
    public bool CanRenew => ask is not null;

    /// <summary>The headers, if known.</summary>
    public CallHeaders? Current => Volatile.Read(ref _current);

    /// <summary>Whether tokens come from the cluster, and so are current when they are issued. An application's own may never be.</summary>
    public bool SignsIn { get; init; }

    /// <summary>Whether a refusal only means that users or roles changed again. Provisioning makes many changes in a row.</summary>
    public bool Outlasts(EtcdException refusal) => SignsIn && refusal.ErrorId == Protocol.Errors.EtcdErrorId.AuthOldRevision;

    /// <summary>Gets the headers, requesting a token if needed.</summary>
    public async ValueTask<CallHeaders> GetAsync(CancellationToken cancellation)
    {
        if (Current is { } known)
            return known;
        await _asking.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            if (Current is { } meanwhile)
                return meanwhile;
            var fresh = new CallHeaders(await ask!(cancellation).ConfigureAwait(false));
            Volatile.Write(ref _current, fresh);
            return fresh;
        }
        finally
        {
            _asking.Release();
        }
    }

    /// <summary>Discards headers that a member refused. No effect if newer ones are known.</summary>
    public void Refused(CallHeaders headers)
    {
        if (CanRenew)
            Interlocked.CompareExchange(ref _current, null, headers);
    }

    public void Dispose() => _asking.Dispose();
}
