using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Etcd.Configuration.Composition;

/// <summary>
/// Reports the revision and age of the settings. It fails while the settings are not known to match etcd: they come from the
/// last known good file or do not exist, a newer value cannot be read, or etcd has been silent for too long. The application
/// keeps working, so by default a failure is reported as Degraded. A feature that cannot work is always only Degraded, because
/// instances share their keys and permissions, and one mistake would otherwise take them all out of service.
/// </summary>
internal sealed class EtcdConfigurationHealthCheck(IServiceProvider services) : IHealthCheck
{
    private const string NoProvider = "The host's configuration has no etcd provider, or another source hides it: add etcd after that source.";

    public Task<HealthCheckResult> CheckHealthAsync(HealthCheckContext context, CancellationToken cancellationToken = default)
    {
        IConfigurationProvider[] providers = [.. HostConnection.ProvidersOf(services)];
        List<string> problems =
            [.. providers.OfType<UnconnectedProvider>().Select(static provider => $"{provider.Name}: no connection string is set")];
        List<string> limitations = providers.Length == 0 ? [NoProvider] : [];
        var data = new Dictionary<string, object>();
        string? note = null;
        Exception? cause = null;
        foreach (EtcdConfigurationProvider provider in providers.OfType<EtcdConfigurationProvider>())
        {
            (EtcdConfigurationStatus status, string name) = (provider.Status, provider.Components.Options.Name);
            data[name + ":revision"] = status.Revision;
            data[name + ":origin"] = status.Origin.ToString();
            if (status.Age is { } age)
                data[name + ":age"] = age;
            if (status.DescribeProblem(provider.Components.StaleAfter) is { } problem)
                problems.Add($"{name}: {problem}");
            limitations.AddRange(LimitationsOf(provider).OfType<string>().Select(text => $"{name}: {text}"));

            // This is only a note, not a failure: a user who may only request checks must not be able to fail the health probes of all
            // instances.
            if (provider.Components.Rollouts is { Checks.IsStuck: true })
                note = $"{name}: validators or parsers hang in earlier checks, so new checks time out. Restart this instance";
            cause ??= status.Problem;
        }

        HealthStatus failure = problems.Count > 0 ? context.Registration.FailureStatus : HealthStatus.Degraded;
        problems.AddRange(limitations);
        return Task.FromResult(problems.Count == 0
            ? HealthCheckResult.Healthy(note, data)
            : new HealthCheckResult(failure, string.Join("; ", problems), cause, data));
    }

    private static string?[] LimitationsOf(EtcdConfigurationProvider provider) =>
    [
        provider.Components.KeyLoss is { } loss ? $"this instance could not start again. {loss}" : null,
        provider.Components.Rollouts?.AbandonedStart is { } id
            ? $"this instance started with the candidate of rollout {id}, which was not committed. Restart it"
            : null,
        provider.Components.Outage.Refusal is { } reason ? $"changes are not followed: {reason}" : null,
        provider.Components.Port.State is { HasFailedListener: true, OptionsFailure: null }
            ? "a change listener has thrown, so others may have missed the change"
            : null,
        provider.Components.Backup?.File.Failure,
        provider.Components.Reporter?.Refusal is { } refusal ? $"its status cannot be reported: {refusal}" : null,
        // Every change waits for a moment, while it is parsed and validated.
        provider.Status is { State: EtcdConfigurationState.Behind, Age: { TotalSeconds: >= 1 } age }
            ? $"a newer revision has been waiting for the application for {age}"
            : null,
    ];
}
