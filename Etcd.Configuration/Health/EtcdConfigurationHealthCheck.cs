using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Etcd.Configuration.Health;

/// <summary>
/// Reports the revision and age of the settings. Fails while they are not known to match etcd: they come from the last known good file or do not
/// exist, a newer value cannot be read, or etcd has been silent for too long. The application keeps working, so a failure only means degraded health
/// by default. A lost private key is always Degraded: instances share their keys, so one mistake would take them all out.
/// </summary>
internal sealed class EtcdConfigurationHealthCheck(IConfiguration configuration) : IHealthCheck
{
    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        List<string> problems = [.. UnconnectedProvider.In(configuration).Select(provider => $"{provider.Name}: no connection string is set")];
        List<string> losses = [];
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
            if (provider.KeyLoss is { } loss)
                losses.Add($"{provider.Name}: this instance could not start again. {loss}");
            // No failure: whoever may only check must not be able to fail the probes of all instances.
            if (provider.Checks is { IsStuck: true })
                note = $"{provider.Name}: validators or parsers hang in earlier checks, so new checks time out. Restart this instance";
            cause ??= status.Problem;
        }

        HealthStatus failure = problems.Count > 0 ? context.Registration.FailureStatus : HealthStatus.Degraded;
        problems.AddRange(losses);
        return Task.FromResult(problems.Count == 0
            ? HealthCheckResult.Healthy(note, data)
            : new HealthCheckResult(failure, string.Join("; ", problems), cause, data));
    }
}
