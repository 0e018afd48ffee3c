using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.Metrics;
using Etcd.Client;
using Etcd.Protocol.Errors;

namespace Etcd.Configuration.Diagnostics;

/// <summary>The providers' spans and metrics. Providers are observed until they are disposed of.</summary>
internal static class Telemetry
{
    public const string Load = "etcd.configuration.load";
    public const string Reload = "etcd.configuration.reload";

    private static readonly string? Version = typeof(Telemetry).Assembly.GetName().Version?.ToString(3);
    private static readonly ActivitySource Source = new(EtcdConfigurationTelemetry.ActivitySourceName, Version);
    private static readonly Meter Meter = new(EtcdConfigurationTelemetry.MeterName, Version);
    private static readonly ConcurrentDictionary<IProviderMetricsSource, bool> Providers = new();

    private static readonly Counter<long> Loads = Meter.CreateCounter<long>(
        "etcd.configuration.loads", "{load}", "Loads and reloads: changed, unchanged or failed.");

    static Telemetry()
    {
        Meter.CreateObservableGauge(
            "etcd.configuration.revision", () => Observe<long>(p => p.Status.Revision), "{revision}", "The revision of the settings in use.");
        Meter.CreateObservableGauge(
            "etcd.configuration.age", () => Observe<double>(p => p.Status.Age?.TotalSeconds), "s", "Time since the last contact with etcd.");
        Meter.CreateObservableGauge(
            "etcd.configuration.settings", () => Observe<long>(p => p.Status.Count), "{setting}", "Number of settings in use.");
        Meter.CreateObservableGauge(
            "etcd.configuration.rejected", () => Observe<long>(p => IsInvalid(p.Status) ? 1 : 0), "{source}", "1 while the stored settings are invalid.");
        Meter.CreateObservableGauge(
            "etcd.configuration.stale",
            () => Observe<long>(p => IsStale(p.Status, p.StaleAfter) ? 1 : 0),
            "{source}",
            "1 while the settings may differ from etcd for another reason.");
    }

    private static Activity? Span => Activity.Current is { } span && span.Source == Source ? span : null;

    public static void Add(IProviderMetricsSource provider) => Providers[provider] = true;

    public static void Remove(IProviderMetricsSource provider) => Providers.TryRemove(provider, out _);

    public static Activity? Start(string name) => Source.StartActivity(name, ActivityKind.Client);

    public static void Loaded(bool isNew, long revision, int settings)
    {
        Count(isNew ? "changed" : "unchanged");
        Span?.SetTag("etcd.configuration.revision", revision).SetTag("etcd.configuration.settings", settings);
    }

    public static void Failed(Exception failure)
    {
        Count("failed");
        Span?.SetTag("error.type", failure.GetType().FullName).SetStatus(ActivityStatusCode.Error, MessageWithoutKeys(failure));
    }

    public static string MessageWithoutKeys(Exception failure) =>
        failure is EtcdException { ErrorId: EtcdErrorId.PermissionDenied } ? EtcdErrors.PermissionDenied.Text : failure.Message;

    private static bool IsInvalid(EtcdConfigurationStatus status) => status.State is EtcdConfigurationState.Rejected or EtcdConfigurationState.Failing;

    // The age alone is not enough: it grows forever if the source does not reload, and is unknown if etcd was never reached.
    private static bool IsStale(EtcdConfigurationStatus status, TimeSpan? staleAfter) =>
        !IsInvalid(status) && status.DescribeProblem(staleAfter) is not null;

    private static void Count(string outcome) => Loads.Add(1, new KeyValuePair<string, object?>("outcome", outcome));

    private static IEnumerable<Measurement<T>> Observe<T>(Func<IProviderMetricsSource, T?> value)
        where T : struct
    {
        foreach (IProviderMetricsSource provider in Providers.Keys)
        {
            if (value(provider) is { } known)
                yield return new Measurement<T>(known, new KeyValuePair<string, object?>("keys", provider.Name));
        }
    }
}

/// <summary>The properties of a provider that its metrics report.</summary>
internal interface IProviderMetricsSource
{
    /// <summary>The selected keys.</summary>
    string Name { get; }

    EtcdConfigurationStatus Status { get; }

    /// <summary>How long the settings may go unconfirmed; null if changes are not followed.</summary>
    TimeSpan? StaleAfter { get; }
}
