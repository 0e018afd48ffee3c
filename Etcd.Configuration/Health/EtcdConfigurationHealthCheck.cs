using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Etcd.Configuration.Health;

/// <summary>
/// Reports the revision and age of the settings. Fails while they are not known to match etcd: they come from the last known good file or do not
/// exist, a newer value cannot be read, or etcd has been silent for too long. The application keeps working, so a failure only means degraded health
/// by default.
/// </summary>
internal sealed class EtcdConfigurationHealthCheck(IConfiguration configuration) : IHealthCheck
{
    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        List<string> problems = [.. UnconnectedProvider.In(configuration).Select(provider => $"{provider.Name}: no connection string is set")];
        var data = new Dictionary<string, object>();
        string? note = null;
        Exception? cause = null;
        foreach (EtcdConfigurationProvider provider in configuration.GetEtcdProviders())
        {
            EtcdConfigurationStatus status = provider.Status;
            data[provider.Name + ":revision"] = status.Revision;
            data[provider.Name + ":origin"] = status.Origin.ToString();
            if (status.Age is { } age)
                data[provider.Name + ":age"] = age;
            if (status.DescribeProblem(provider.StaleAfter) is { } problem)
                problems.Add($"{provider.Name}: {problem}");
            // No failure: whoever may only check must not be able to fail the probes of all instances.
            if (provider.Checks is { IsStuck: true })
                note = $"{provider.Name}: validators or parsers hang in earlier checks, so new checks time out. Restart this instance";
            cause ??= status.Problem;
        }

        return Task.FromResult(problems.Count == 0
            ? HealthCheckResult.Healthy(note, data)
            : new HealthCheckResult(context.Registration.FailureStatus, string.Join("; ", problems), cause, data));
    }
}
