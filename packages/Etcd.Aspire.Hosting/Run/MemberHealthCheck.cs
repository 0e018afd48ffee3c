using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Aspire.Hosting.Run;

/// <summary>Reports a member as healthy while it leads or follows a leader and has no problem, such as an alarm.</summary>
internal sealed class MemberHealthCheck(EtcdMemberResource member, ClusterClients clients) : IHealthCheck
{
    public async Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        MemberReport report = await clients.GetReportAsync(member, cancellationToken);
        return report.Problem is { } problem ? QuietHealthCheck.Fail($"{member.Name} {problem}.", report.NeedsHelp) : HealthCheckResult.Healthy();
    }
}
