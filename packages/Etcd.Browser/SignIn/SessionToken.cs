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
        try
        {
            _grant = await renew(refreshToken) is { } next
                ? next with { RefreshToken = next.RefreshToken ?? refreshToken }
                : _grant with { RefreshToken = null };
            (_failure, _pauseSeconds) = (null, PauseSecondsMin);
            _renewAt = HalfwayTo(_grant.Expiry, clock);
        }
        catch (AuthenticationException e)
        {
            _failure = $"Your session could not be renewed. {e.Message}";
            _renewAt = clock.GetUtcNow().AddSeconds(_pauseSeconds);
            _pauseSeconds = Math.Min(_pauseSeconds * 2, PauseSecondsMax);
        }
    }
}
