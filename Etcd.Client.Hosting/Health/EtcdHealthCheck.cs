using System.Runtime.CompilerServices;
using Etcd.Protocol.Errors;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Etcd.Client.Hosting;

/// <summary>
/// Checks that the cluster serves a linearizable read, which requires a leader, as <c>etcdctl endpoint health</c> does. A
/// "permission denied" response also counts as healthy.
/// </summary>
/// <remarks>
/// Unless its registration has a timeout, the check responds within one second, the default timeout of Kubernetes probes. The
/// first check of an instance waits four seconds longer for the cluster, because a new process also has to compile its code,
/// connect and sign in.
/// </remarks>
/// <param name="client">The client of the cluster to check.</param>
public sealed class EtcdHealthCheck(IEtcdClient client) : IHealthCheck
{
    private static readonly EtcdKey Asked = "health";
    private static readonly TimeSpan ReadTimeout = TimeSpan.FromMilliseconds(750);
    private static readonly TimeSpan ColdReadTimeout = TimeSpan.FromSeconds(4);

    private readonly IEtcdClient _client = client ?? throw new ArgumentNullException(nameof(client));

    internal bool IsLimitedByCaller { get; init; }

    /// <summary>
    /// Whether a check has run before. A registration creates a new health check object for each check, so they share this box.
    /// </summary>
    internal StrongBox<bool> HasRun { get; init; } = new();

    /// <inheritdoc/>
    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(context);
        if (IsLimitedByCaller || context.Registration?.Timeout > TimeSpan.Zero)
            return await ReadAsync(context, null, cancellationToken).ConfigureAwait(false);

        bool isFirst = !Interlocked.Exchange(ref HasRun.Value, true);
        HealthCheckResult result = await ReadAsync(context, ReadTimeout, cancellationToken).ConfigureAwait(false);
        return isFirst && result.Exception is EtcdTimeoutException
            ? await ReadAsync(context, ColdReadTimeout, cancellationToken).ConfigureAwait(false)
            : result;
    }

    private async Task<HealthCheckResult> ReadAsync(HealthCheckContext context, TimeSpan? timeout, CancellationToken cancellation)
    {
        try
        {
            var options = new EtcdRangeOptions { KeysOnly = true, Timeout = timeout };
            EtcdRangeResult answer = await _client.Kv.GetRangeAsync(EtcdRange.Single(Asked), options, cancellation).ConfigureAwait(false);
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
