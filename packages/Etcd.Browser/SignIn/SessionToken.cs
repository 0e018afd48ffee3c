using System.Security.Authentication;
using Etcd.Server.Primitives;

namespace Etcd.Browser.SignIn;

/// <summary>A token for the cluster, and the refresh token that gets the next one.</summary>
internal sealed record Grant(Secret Token, DateTimeOffset Expiry, Secret? RefreshToken);

/// <summary>
/// A person's token, renewed on demand after half of its life. Pages and rollouts share it, and a rollout keeps it after a sign-out.
/// Safe for concurrent use.
/// </summary>
/// <param name="first">The result of the sign-in.</param>
/// <param name="renew">Redeems a refresh token; returns null if a retry cannot succeed.</param>
/// <param name="clock">The clock.</param>
internal sealed class SessionToken(Grant first, Func<Secret, Task<Grant?>> renew, TimeProvider clock)
{
    private const int PauseSecondsMin = 2;
    private const int PauseSecondsMax = 30;

    // A silent provider must not hold up a page whose token is still valid.
    private static readonly TimeSpan RenewalWait = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private volatile Grant _grant = first;
    private volatile string? _failure;
    private DateTimeOffset _renewAt = HalfwayTo(first.Expiry, clock);
    private int _pauseSeconds = PauseSecondsMin;
    private Task _renewal = Task.CompletedTask;

    /// <summary>When the token expires, if it cannot be renewed.</summary>
    public DateTimeOffset? FinalExpiry => _grant is { RefreshToken: null } last ? last.Expiry : null;

    /// <summary>Why there is no valid token; null if there is one, or if no renewal was needed yet.</summary>
    public string? Problem => IsValid ? null : FinalExpiry is null ? _failure : "Your session has expired.";

    private bool IsValid => clock.GetUtcNow() < _grant.Expiry;

    /// <summary>Takes over the grant of a later sign-in by the same person.</summary>
    public void ContinueWith(SessionToken later)
    {
        lock (_gate)
            (_grant, _renewAt, _failure, _pauseSeconds) = (later._grant, later._renewAt, null, PauseSecondsMin);
    }

    /// <exception cref="AuthenticationException">The token has expired, and was not renewed.</exception>
    public async ValueTask<string> GetAsync(CancellationToken cancellationToken)
    {
        await RenewIfDueAsync(cancellationToken);
        return Problem is { } problem ? throw new AuthenticationException(problem) : _grant.Token.Value;
    }

    /// <summary>Afterwards the token is valid, or there is a <see cref="Problem"/>.</summary>
    public async Task RenewIfDueAsync(CancellationToken cancellationToken)
    {
        Task renewal;
        lock (_gate)
        {
            // A refresh token may work only once, so renewals never overlap, and no caller can cancel one.
            if (_renewal.IsCompleted && clock.GetUtcNow() >= _renewAt && _grant.RefreshToken is { } refreshToken)
                _renewal = RenewAsync(refreshToken);

            renewal = _renewal;
        }

        await renewal.WaitAsync(RenewalWait, clock, cancellationToken).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        if (!IsValid)
            await renewal.WaitAsync(cancellationToken);
    }

    private static DateTimeOffset HalfwayTo(DateTimeOffset expiry, TimeProvider clock) =>
        clock.GetUtcNow().AddSeconds(Math.Max((expiry - clock.GetUtcNow()).TotalSeconds / 2, PauseSecondsMin));

    private async Task RenewAsync(Secret refreshToken)
    {
        Grant before = _grant;
        (Grant? next, string? failure) = (null, null);
        try
        {
            next = await renew(refreshToken);
        }
        catch (AuthenticationException e)
        {
            failure = $"Your session could not be renewed. {e.Message}";
        }

        lock (_gate)
        {
            // The person has signed in again meanwhile.
            if (!ReferenceEquals(before, _grant))
                return;

            if (failure is null)
            {
                _grant = next is null ? before with { RefreshToken = null } : next with { RefreshToken = next.RefreshToken ?? refreshToken };
                (_renewAt, _pauseSeconds) = (HalfwayTo(_grant.Expiry, clock), PauseSecondsMin);
            }
            else
            {
                (_renewAt, _pauseSeconds) = (clock.GetUtcNow().AddSeconds(_pauseSeconds), Math.Min(_pauseSeconds * 2, PauseSecondsMax));
            }

            _failure = failure;
        }
    }
}
