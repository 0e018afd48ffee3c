using Aspire.Hosting.Users;
using Etcd.Client;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging;

namespace Aspire.Hosting.Run;

/// <summary>Reports a cluster as healthy while more than half of its members can serve, and no alarm stops its writes.</summary>
internal sealed class ClusterHealthCheck(EtcdClusterResource cluster, ClusterClients clients, ILogger logger) : IHealthCheck
{
    public static ClusterHealthCheck Create(EtcdClusterResource cluster, IServiceProvider services) =>
        new(cluster, services.GetRequiredService<ClusterClients>(), services.GetRequiredService<ResourceLoggerService>().GetLogger(cluster));

    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        if (await cluster.FindPasswordFaultAsync(cancellationToken) is { } fault)
            return QuietHealthCheck.Fail(fault, isLasting: true);

        ClusterReport report = await clients.GetReportAsync(cluster, cancellationToken);
        // Never "degraded": resources that wait for the cluster would then wait for every member.
        if (report.Failure is { } failure)
            return QuietHealthCheck.Fail(failure, report.Members.Any(static m => m.NeedsHelp));

        // Before anyone uses the cluster: resources that wait for it start when this check has succeeded.
        if (cluster.PasswordParameter is { } password)
            await SecureAsync(password, cancellationToken);

        cluster.HasServed = true;
        if (cluster.Seed is { } seed
            && await seed.TryApplyAsync(await clients.GetAsync(cluster, cancellationToken), logger, cancellationToken) is { } problem)
        {
            return QuietHealthCheck.Fail(problem, isLasting: true);
        }

        // Resources that wait for the cluster should get a connection string with all members.
        if (cluster.PendingMembers.Count > 0)
            return HealthCheckResult.Unhealthy($"Growing to {cluster.DeclaredMembers} members.");

        return HealthCheckResult.Healthy($"{report.Serving} of {report.Votes} members serve, {report.Leader?.Member.Name ?? "none"} leads.");
    }

    /// <summary>Checks can overlap. A second run would change the passwords again, and so end the streams of services that have started.</summary>
    private async Task SecureAsync(ParameterResource password, CancellationToken cancellationToken)
    {
        await cluster.Securing.WaitAsync(cancellationToken);
        try
        {
            if (cluster.IsSecured)
                return;

            EtcdClient client = await clients.GetAsync(cluster, cancellationToken);
            await LocalUsers.EnableAuthAsync(client.Auth, await password.GetValueAsync(cancellationToken) ?? "", cancellationToken);
            await LocalUsers.ProvisionAsync(client.Auth, cluster.Users, cancellationToken);
            cluster.IsSecured = true;
        }
        finally
        {
            cluster.Securing.Release();
        }
    }
}
