using Etcd.Protocol.Errors;

namespace Etcd.Client;

/// <summary>
/// Supplies the token for calls: no token, a fixed token, or a token that is requested before the first call and again after a
/// member refuses it. Concurrent callers share one request for a new token, and its result. Safe for concurrent use.
/// </summary>
/// <param name="fixedHeaders">The headers if the token never changes; otherwise null.</param>
/// <param name="ask">Requests a token; returns null if the cluster needs none.</param>
/// <param name="ending">Cancelled when the client is disposed of.</param>
internal sealed class TokenSource(CallHeaders? fixedHeaders, Func<CancellationToken, ValueTask<string?>>? ask, CancellationToken ending = default)
    : IDisposable
{
    private readonly SemaphoreSlim _asking = new(1);
    private readonly Lock _gate = new();
    private readonly Lock _obtainingGate = new();
    private CallHeaders? _current = fixedHeaders;
    private Task<CallHeaders>? _obtaining;

    // The headers that were used last. Unlike _current, they are kept after a refusal.
    private volatile CallHeaders? _last = fixedHeaders;

    /// <summary>Whether a refused token can be replaced by a new one.</summary>
    public bool CanRenew => ask is not null;

    /// <summary>The headers, if known.</summary>
    public CallHeaders? Current => Volatile.Read(ref _current);

    /// <summary>
    /// Whether tokens come from the cluster, and are therefore up to date when issued. A cluster's JWT from the application may never be.
    /// </summary>
    public bool SignsIn { get; init; }

    /// <summary>Renews an external issuer's tokens before they expire; null if the client cannot have such tokens.</summary>
    public TokenRenewal? Renewal { get; init; }

    /// <summary>
    /// Whether a refusal is temporary: users or roles have changed again, as they do during provisioning, or the next token is
    /// being fetched.
    /// </summary>
    public bool IsTemporary(EtcdException refusal) => refusal.ErrorId == EtcdErrorId.AuthOldRevision
        ? SignsIn || _last is not { HasAuthRevision: true }
        : Renewal is { IsRenewingNow: true };

    /// <summary>Gets the headers, requesting a token if needed.</summary>
    public async ValueTask<CallHeaders> GetAsync(CancellationToken cancellation)
    {
        if (Current is { } known)
            return known;
        if (_last is not { } last || Renewal?.IsValid(last) != true)
            return await AwaitSharedRequestAsync(cancellation).ConfigureAwait(false);

        // Other members may accept the refused token, so it stays in use unless a better one comes soon.
        await Renewal.RenewNowAsync(last, cancellation).ConfigureAwait(false);
        return Replace(last, last);
    }

    private async ValueTask<CallHeaders> AwaitSharedRequestAsync(CancellationToken cancellation)
    {
        try
        {
            return await SharedRequest().WaitAsync(cancellation).ConfigureAwait(false);
        }
        catch (EtcdException shared)
        {
            // Each caller needs its own stack trace.
            throw ErrorMapper.Make(Failure.Of(shared));
        }
    }

    // The request outlives its callers. Otherwise calls with a timeout shorter than a sign-in would never get a token. It starts on the
    // caller's thread, so that a test clock never sees the client idle between a refusal and the sign-in.
    private Task<CallHeaders> SharedRequest()
    {
        lock (_obtainingGate)
        {
            if (_obtaining is { IsCompleted: false })
                return _obtaining;
            _obtaining = ObtainAsync();
            // Observes the failure, since all callers may have left by then.
            _ = _obtaining.ContinueWith(static failed => failed.Exception, CancellationToken.None, TaskContinuationOptions.OnlyOnFaulted, TaskScheduler.Default);
            return _obtaining;
        }
    }

    private async Task<CallHeaders> ObtainAsync()
    {
        try
        {
            await _asking.WaitAsync(ending).ConfigureAwait(false);
            try
            {
                return Current ?? Replace(_last, HeadersOf(await ask!(ending).ConfigureAwait(false)));
            }
            finally
            {
                _asking.Release();
            }
        }
        catch (OperationCanceledException) when (ending.IsCancellationRequested)
        {
            throw new ObjectDisposedException(typeof(EtcdClient).FullName);
        }
    }

    /// <summary>Requests a token, but does not use it yet.</summary>
    public async Task<CallHeaders> RequestAsync(CancellationToken cancellation)
    {
        await _asking.WaitAsync(cancellation).ConfigureAwait(false);
        try
        {
            return HeadersOf(await ask!(cancellation).ConfigureAwait(false));
        }
        finally
        {
            _asking.Release();
        }
    }

    /// <summary>Uses the next headers, unless others have replaced the old ones first. Returns those in use.</summary>
    public CallHeaders Replace(CallHeaders? old, CallHeaders next)
    {
        lock (_gate)
        {
            if (_last != old)
                return _last!;
            _last = next;
            Volatile.Write(ref _current, next);
        }

        if (next == old)
            return next;
        old?.MarkReplaced();
        if (next.Lifetime is { } life)
            Renewal?.Start(next, life);
        return next;
    }

    /// <summary>Discards headers that a member refused. No effect if newer ones are known.</summary>
    public void Refused(CallHeaders headers, EtcdException refusal)
    {
        // Keep a valid external token: changes of users and roles do not invalidate it, and its issuer may be down.
        if (CanRenew && (Renewal?.IsValid(headers) != true || refusal.ErrorId == EtcdErrorId.InvalidAuthToken))
            Interlocked.CompareExchange(ref _current, null, headers);
    }

    public void Dispose() => _asking.Dispose();

    private CallHeaders HeadersOf(string? token) => _last is { Lifetime: not null } last && last.Token == token ? last : new CallHeaders(token);
}
