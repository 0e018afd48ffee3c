using System.Diagnostics;
using Etcd.Protocol.Etcdserverpb;
using Etcd.Protocol.Testing;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.Client;

/// <summary>Replaces an issuer's token before it expires. No call waits for that, and the token stays in use until a member has accepted the next.</summary>
internal sealed class TokenRenewal(EtcdConnection connection, CancellationToken ending)
{
    private static readonly TimeSpan IntervalMin = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan IntervalMax = TimeSpan.FromMinutes(1);

    private TimeProvider Clock => connection.Time.ForRetries;

    private bool IsFile => connection.Options.TokenFile is not null;

    public bool IsValid(CallHeaders headers) => headers.Life?.Expires > Clock.GetUtcNow();

    /// <summary>Runs until the token is replaced or has expired. After that, a refused call asks for the next one. Never faults.</summary>
    public async Task RunAsync(CallHeaders held, TokenLife life)
    {
        // It outlives the call that has started it.
        Activity.Current = null;
        TimeSpan whole = life.Expires - (life.Issued ?? Clock.GetUtcNow());
        var interval = TimeSpan.FromTicks(Math.Clamp(whole.Ticks / 40, IntervalMin.Ticks, IntervalMax.Ticks));
        string? reported = null;
        while (IsValid(held))
        {
            await held.Replaced.WaitAsync(interval, Clock, ending).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            if (held.Replaced.IsCompleted || ending.IsCancellationRequested)
                return;
            double partLeft = (life.Expires - Clock.GetUtcNow()) / whole;
            if (!IsFile && partLeft > 0.5)
                continue;
            // The kubelet renews when a fifth of the life is left, and some providers' caches only in the last five minutes.
            string? problem = await TryRenewAsync(held, isOverdue: partLeft < (IsFile ? 0.1 : 0.04)).ConfigureAwait(false);
            if (problem is not null && problem != reported && !ending.IsCancellationRequested)
                ClientLog.TokenNotRenewed(connection.Log, life.Expires, reported = problem);
        }
    }

    /// <returns>The problem; null if there is none.</returns>
    private async Task<string?> TryRenewAsync(CallHeaders held, bool isOverdue)
    {
        try
        {
            CallHeaders next = await connection.Tokens.AskAsync(ending).ConfigureAwait(false);
            if (next == held)
                return isOverdue ? $"The token {(IsFile ? "file" : "provider")} still has the same token." : null;
            // Its issuer may have failed before the members got a new signing key.
            using var candidate = new TokenSource(next, null);
            var caller = new Caller(connection.Pool, candidate, connection.Options, new ClusterContact(NullLogger.Instance), connection.Log);
            await caller.CallAsync(Methods.MemberList, new MemberListRequest(), null, ending).ConfigureAwait(false);
            connection.Tokens.Replace(held, next);
            return null;
        }
        catch (Exception e)
        {
            return e.Message;
        }
    }
}
