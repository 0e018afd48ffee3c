using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Aspire.Hosting.Run;

/// <summary>Describes the resources that startup is still waiting for. The repository's AppHost compiles this file too.</summary>
internal static class PendingResources
{
    /// <summary>How often to ask. Resources that become healthy together then cause one line.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    /// <summary>The names of the resources that are not healthy, and their known problems. Null if all are healthy.</summary>
    public static string? Describe(ResourceNotificationService states, IEnumerable<IResource> resources)
    {
        List<string> names = [], problems = [];
        foreach (IResource resource in resources.Distinct())
        {
            string name = resource.Name;
            CustomResourceSnapshot? now = states.TryGetCurrentState(name, out ResourceEvent? last) ? last.Snapshot : null;
            if (now?.HealthStatus == HealthStatus.Healthy)
                continue;

            names.Add(name);
            // A member that crashed is restarted, and its exit logged with the cause.
            if (KnownResourceStates.TerminalStates.Contains(now?.State?.Text) && (resource is not EtcdMemberResource || now?.ExitCode is null or 0))
                problems.Add($"{name} is not running; see its console log.");
            else if (now is not null && resource is EtcdMemberResource)
                problems.AddRange(now.HealthReports.Where(static r => r.Status == HealthStatus.Unhealthy).Select(static r => r.Description ?? ""));
        }

        // A cluster's problem may begin with that of a member.
        IEnumerable<string> shown = problems.Distinct().Where(p => !problems.Exists(other => other != p && other.StartsWith(p, StringComparison.Ordinal)));
        return names is [] ? null : string.Join(' ', [$"{string.Join(", ", names)}...", .. shown]);
    }
}
