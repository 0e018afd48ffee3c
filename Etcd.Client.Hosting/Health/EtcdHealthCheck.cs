using System.Runtime.CompilerServices;
using Etcd.Protocol.Errors;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Etcd.Client.Hosting;

/// <summary>
/// Checks that the cluster answers a linearizable read, which needs a leader, as <c>etcdctl endpoint health</c> does. An answer that the client lacks
/// permission also counts as healthy.
/// </summary>
/// <remarks>
/// Unless its registration has a timeout, it responds within one second, the default of Kubernetes' probes. Only an instance's first check waits
/// four seconds longer for a silent cluster, because a new process also has to compile its code, connect and sign in.
/// </remarks>
/// <param name="client">The client of the cluster to check.</param>
public sealed class EtcdHealthCheck(IEtcdClient client) : IHealthCheck
{
    private static readonly EtcdKey Asked = "health";
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromMilliseconds(750);
    private static readonly TimeSpan ColdReadTimeout = TimeSpan.FromSeconds(4);
    private static readonly TimeSpan LateReadLimit = TimeSpan.FromSeconds(15);

    // A call's timeout does not cover its sign-in. The call should end first, since its failure has the reason.
    private static readonly TimeSpan SignInMargin = TimeSpan.FromMilliseconds(100);

    private readonly IEtcdClient _client = client ?? throw new ArgumentNullException(nameof(client));

    internal bool IsLimitedByCaller { get; init; }

    /// <summary>Shared by the instances of one registration, which creates one for each check.</summary>
    internal StrongBox<bool> HasRun { get; init; } = new();

    /// <inheritdoc/>
    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(context);
        if (IsLimitedByCaller || context.Registration?.Timeout > TimeSpan.Zero)
            return await ReadAsync(context, null, cancellationToken).ConfigureAwait(false);

        bool isFirst = !Interlocked.Exchange(ref HasRun.Value, true);
        HealthCheckResult result = await ReadAsync(context, ReadTimeout, cancellationToken).ConfigureAwait(false);
        return isFirst && result.Exception is EtcdTimeoutException or TimeoutException
            ? await ReadAsync(context, ColdReadTimeout, cancellationToken).ConfigureAwait(false)
            : result;
    }

    private async Task<HealthCheckResult> ReadAsync(HealthCheckContext context, TimeSpan? timeout, CancellationToken cancellation)
    {
        // A late read goes on, or a slow sign-in would never succeed. The limit keeps such reads from piling up in an outage.
        Task<HealthCheckResult> read = ReadToEndAsync(context, timeout, cancellation);
        try
        {
            return await read.WaitAsync(timeout + SignInMargin ?? Timeout.InfiniteTimeSpan, cancellation).ConfigureAwait(false);
        }
        catch (TimeoutException e)
        {
            return new HealthCheckResult(context.Registration.FailureStatus, $"etcd has not responded within {timeout?.TotalSeconds} s.", e);
        }
    }

    private async Task<HealthCheckResult> ReadToEndAsync(HealthCheckContext context, TimeSpan? timeout, CancellationToken cancellation)
    {
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellation);
        limit.CancelAfter(timeout is null ? Timeout.InfiniteTimeSpan : LateReadLimit);
        try
        {
            var options = new EtcdRangeOptions { KeysOnly = true, Timeout = timeout };
            EtcdRangeResult answer = await _client.Kv.GetRangeAsync(EtcdRange.Single(Asked), options, limit.Token).ConfigureAwait(false);
            return HealthCheckResult.Healthy(null, new Dictionary<string, object> { ["revision"] = answer.Header.Revision });
        }
        catch (EtcdException e) when (e.ErrorId == EtcdErrorId.PermissionDenied)
        {
            return HealthCheckResult.Healthy();
        }
        catch (EtcdException e)
        {
            return new HealthCheckResult(context.Registration.FailureStatus, e.Message, e);
        }
    }
}
