using System.Collections.Concurrent;
using Etcd.Protocol.Errors;
using Etcd.Server.Primitives;

namespace Etcd.Server.Auth.Issuers;

/// <summary>
/// Accepts the tokens of --auth-issuers, and follows changes of that list and of the issuers' keys. A call waits for an issuer only if no known
/// key verifies its token. Thread-safe.
/// </summary>
internal sealed class ExternalTokens(string flag, IssuerList initial, long cacheBytes, IssuerDependencies dependencies)
{
    private const int RefusalsRememberedMax = 256;

    private static readonly TimeSpan RefusalLogInterval = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan ReloadInterval = TimeSpan.FromSeconds(2);

    // Less than the usual timeout of a client, so that it can still try another member.
    private static readonly TimeSpan KeyWaitMax = TimeSpan.FromSeconds(3);

    // Timers do not notice when the wall clock is set, so expiry is checked at least this often.
    private static readonly TimeSpan ExpiryCheckInterval = TimeSpan.FromMinutes(1);

    private readonly ConcurrentDictionary<KeySource, SigningKeys> _keys = new();
    private readonly ConcurrentDictionary<(string Subject, string Cause), LoggerThrottle> _refusals = new();
    private volatile IssuerList _list = initial;
    private VerifiedTokens _verified = new(cacheBytes);
    private volatile string? _reloadError;

    /// <summary>The issuers and rules in effect.</summary>
    public IssuerList List => _list;

    /// <summary>Runs until the member stops.</summary>
    /// <param name="changed">Gets each list that replaces the one in effect.</param>
    public async Task RunAsync(Action<IssuerList>? changed = null)
    {
        IssuerLogMessages.Loaded(dependencies.Logger, _list.Issuers.Length);
        while (!dependencies.Stopping.IsCancellationRequested)
        {
            Reload(changed);
            foreach (IssuerEntry entry in _list.Issuers)
                KeysOf(entry.Source).RefreshIfDue();

            await Task.Delay(ReloadInterval, dependencies.Clock, dependencies.Stopping).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }

        // Wait for the running fetches, because they write to the data directory.
        await Task.WhenAll(_keys.Values.Select(static keys => keys.Fetched));
    }

    /// <summary>Finds a token that has been verified and has not expired. Quick enough for any thread.</summary>
    public ExternalIdentity? Find(string token) =>
        Volatile.Read(ref _verified).Find(token) is { } known && dependencies.Clock.GetUtcNow() < known.Expires ? known : null;

    /// <returns>Fails with InvalidAuthToken or IssuerUnavailable.</returns>
    public async Task<ExternalIdentity> VerifyAsync(string token, CancellationToken cancellation)
    {
        await Trampoline.LeaveAsync();
        TokenRules.Verdict verdict = await ValidateAsync(token);
        if (verdict.LacksKey is { } source)
        {
            SigningKeys keys = KeysOf(source);
            Task fetch = keys.RefreshAsync();
            if (!keys.IsFailing)
                await fetch.WaitAsync(KeyWaitMax, dependencies.Clock, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);

            bool isCurrent = fetch.IsCompleted && !keys.IsFailing;
            verdict = await ValidateAsync(token);
            // Report the issuer as unavailable rather than the token as invalid: another member may have the key.
            if (verdict.LacksKey is not null && !isCurrent)
                throw Refuse(verdict.Subject, $"{verdict.Cause}, and the issuer's current keys are unavailable", EtcdErrors.IssuerUnavailable);
        }

        return verdict.Identity ?? throw Refuse(verdict.Subject, verdict.Cause, EtcdErrors.InvalidAuthToken);
    }

    /// <summary>Counts a refusal, and logs it unless it repeats a recent one. The caller learns only the error.</summary>
    public EtcdErrorException Refuse(string? subject, string cause, EtcdError error)
    {
        dependencies.Refusals.Add();
        // Callers control the subject and parts of the cause, so the table must be bounded.
        if (_refusals.Count >= RefusalsRememberedMax)
            _refusals.Clear();

        string quoted = TokenRules.Quote(subject);
        if (_refusals.GetOrAdd((quoted, cause), _ => new LoggerThrottle(dependencies.Clock, RefusalLogInterval)).IsDue())
            IssuerLogMessages.Refused(dependencies.Logger, quoted, cause);

        return error.ToException();
    }

    /// <summary>Describes the problems that an operator has to fix, one sentence each.</summary>
    public IEnumerable<string> Problems(AuthSnapshot state)
    {
        IssuerEntry[] entries = _list.Issuers;
        if (_reloadError is { } invalid)
            yield return $"The token issuers cannot be reloaded, so the previous rules still apply: {invalid.TrimEnd('.')}.";

        foreach (KeySource source in entries.Select(static entry => entry.Source).Distinct())
        {
            if (_keys.TryGetValue(source, out SigningKeys? keys) && keys.Error is { } error)
                yield return $"The signing keys of the issuer {TokenRules.Quote(source.Issuer)} cannot be fetched: {error.TrimEnd('.')}.";
        }

        foreach (string user in entries.SelectMany(static entry => entry.Rules).Select(static rule => rule.User).Except(state.Users.Keys))
            yield return $"A rule of --auth-issuers names the user {TokenRules.Quote(user)}, which does not exist.";
    }

    /// <summary>Ends a stream once its token has expired, or has lost its rule or its key.</summary>
    public async Task GuardAsync(ExternalIdentity identity, Action signOut, CancellationToken ended)
    {
        await Trampoline.LeaveAsync();
        while (!ended.IsCancellationRequested)
        {
            Task outdated = Volatile.Read(ref _verified).Outdated.Task;
            if ((await ValidateAsync(identity.Token.Value)).Identity?.User != identity.User)
            {
                signOut();
                return;
            }

            var wait = TimeSpan.FromTicks(Math.Clamp((identity.Expires - dependencies.Clock.GetUtcNow()).Ticks, TimeSpan.TicksPerMillisecond, ExpiryCheckInterval.Ticks));
            await outdated.WaitAsync(wait, dependencies.Clock, ended).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private async Task<TokenRules.Verdict> ValidateAsync(string token)
    {
        if (Find(token) is { } known)
            return new("") { Identity = known };

        // Take the cache before the rules and keys. If they change meanwhile, the result goes into a cache that is no longer used.
        VerifiedTokens cache = Volatile.Read(ref _verified);
        TokenRules.Verdict verdict = await TokenRules.ValidateAsync(token, _list, source => KeysOf(source).Keys, dependencies.Clock.GetUtcNow());
        if (verdict.Identity is { } identity)
            cache.Add(identity);

        return verdict;
    }

    private SigningKeys KeysOf(KeySource source) => _keys.GetOrAdd(source, added => new SigningKeys(added, dependencies, Invalidate));

    private void Invalidate() => Interlocked.Exchange(ref _verified, new VerifiedTokens(cacheBytes)).Outdated.SetResult();

    private void Reload(Action<IssuerList>? changed)
    {
        try
        {
            var list = IssuerList.Read(flag, _list);
            bool isSame = list.ToJson() == _list.ToJson();
            if (_reloadError is null && isSame)
                return;

            if (!isSame)
                changed?.Invoke(list);

            (_list, _reloadError) = (list, null);
            Invalidate();
            IssuerLogMessages.Loaded(dependencies.Logger, list.Issuers.Length);
        }
        catch (FormatException e)
        {
            dependencies.Failures.Add();
            if (e.Message != _reloadError)
                IssuerLogMessages.NotReloaded(dependencies.Logger, e.Message);

            _reloadError = e.Message;
        }
    }
}
