using Etcd.Protocol.Errors;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Testing;
using Etcd.Protocol.Threading;

namespace Etcd.Client;

/// <summary>
/// Replaces an external issuer's token before it expires. The old token stays in use until the members accept the new one.
/// </summary>
internal sealed class TokenRenewal(EtcdConnection connection, CancellationToken ending)
{
    private static readonly TimeSpan IntervalMin = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan IntervalMax = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan RefusedWaitMax = TimeSpan.FromSeconds(1);
    private static readonly EtcdCallOptions Probe = new() { Timeout = TimeSpan.FromSeconds(5), RequireLeader = false };

    private readonly Lock _gate = new();
    private volatile Task _urgentRenewal = Task.CompletedTask;

    private TimeProvider Clock => connection.Time.ForRetries;

    private bool IsFile => connection.Options.TokenFile is not null;

    /// <summary>Whether the replacement of a refused token is still in progress.</summary>
    public bool IsRenewingNow => !_urgentRenewal.IsCompleted;

    public bool IsValid(CallHeaders headers) => headers.Lifetime?.Expires > Clock.GetUtcNow();

    /// <summary>Renews in the background until the token is replaced or has expired. After that, a refused call asks for the next one.</summary>
    public void Start(CallHeaders held, TokenLifetime life)
    {
        DateTimeOffset now = Clock.GetUtcNow();
        _ = Background.Run(() => RunAsync(held, life, now));
    }

    /// <summary>Reads the date once per round, so the last round always sees the token as overdue, however the date jumps. Never faults.</summary>
    private async Task RunAsync(CallHeaders held, TokenLifetime life, DateTimeOffset now)
    {
        TimeSpan whole = life.Expires - (life.Issued ?? now);
        var interval = TimeSpan.FromTicks(Math.Clamp(whole.Ticks / 40, IntervalMin.Ticks, IntervalMax.Ticks));
        string? reported = null;
        while (now < life.Expires)
        {
            await held.Replaced.WaitAsync(interval, Clock, ending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (held.Replaced.IsCompleted || ending.IsCancellationRequested)
                return;
            now = Clock.GetUtcNow();
            double partLeft = (life.Expires - now) / whole;
            if (!IsFile && partLeft > 0.5)
                continue;
            // The kubelet renews a token when a fifth of its lifetime is left, and some providers' caches only in the last five minutes.
            bool isOverdue = partLeft < (IsFile ? 0.1 : 0.04);
            string? problem = await TryRenewAsync(held, isOverdue, isUrgent: partLeft <= 2 * interval / whole).ConfigureAwait(false);
            if (problem is not null && problem != reported && !ending.IsCancellationRequested)
                ClientLog.TokenNotRenewed(connection.Log, life.Expires, reported = problem);
        }
    }

    /// <summary>Renews a refused token now, but waits only briefly: a silent provider must not hold up lease renewals.</summary>
    public async Task RenewNowAsync(CallHeaders refused, CancellationToken cancellation)
    {
        Task hurried;
        lock (_gate)
            hurried = _urgentRenewal.IsCompleted ? _urgentRenewal = Background.Run(() => TryRenewAsync(refused, isOverdue: true, isUrgent: true)) : _urgentRenewal;
        await hurried.WaitAsync(RefusedWaitMax, Clock, cancellation).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        cancellation.ThrowIfCancellationRequested();
    }

    /// <returns>The problem; null if there is none.</returns>
    private async Task<string?> TryRenewAsync(CallHeaders held, bool isOverdue, bool isUrgent)
    {
        try
        {
            CallHeaders next = await connection.Tokens.RequestAsync(ending).ConfigureAwait(false);
            if (next == held)
                return isOverdue ? $"The token {(IsFile ? "file" : "provider")} still has the same token." : null;
            if (await ProbeAsync(next, isOneEnough: isUrgent).ConfigureAwait(false) is { } failure)
                return $"The new token failed at {failure.Endpoint}: {failure.Message}";
            connection.Tokens.Replace(held, next);
            return null;
        }
        catch (Exception e)
        {
            return e.Message;
        }
    }

    /// <summary>Tries a token at each endpoint: its issuer may have failed before all members got a new signing key.</summary>
    /// <returns>Null if at least one endpoint accepts the token and no endpoint rejects it; otherwise the failure.</returns>
    private async Task<EtcdException?> ProbeAsync(CallHeaders next, bool isOneEnough)
    {
        using var candidate = new TokenSource(next, null);
        var callExecutor = new CallExecutor(connection.Pool, candidate, connection.Options, new ClusterAvailability(connection.Log), connection.Log);
        List<EtcdException?> results = [];
        await foreach (Task<EtcdException?> probe in Task.WhenEach(connection.Pool.All.Select(TryAtAsync)).ConfigureAwait(false))
        {
            results.Add(await probe.ConfigureAwait(false));
            if (isOneEnough && results[^1] is null)
                return null;
        }

        return results.Find(static e => e?.ErrorId is EtcdErrorId.InvalidAuthToken or EtcdErrorId.IssuerUnavailable) ?? (results.Contains(null) ? null : results[0]);

        async Task<EtcdException?> TryAtAsync(Endpoint endpoint)
        {
            try
            {
                await callExecutor.CallAtAsync(endpoint.Address.Text, RpcMethods.MemberList, new MemberListRequest(), Probe, ending).ConfigureAwait(false);
                return null;
            }
            catch (EtcdException e)
            {
                return e;
            }
        }
    }
}
