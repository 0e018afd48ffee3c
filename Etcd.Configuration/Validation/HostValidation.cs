using System.Collections.Concurrent;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Etcd.Configuration.Validation;

/// <summary>
/// Runs a host's validation: every options type that is bound to configuration or has a validator, the feature filters, the log
/// levels, and the validators of the whole configuration.
/// </summary>
internal sealed class HostValidation(IServiceProvider host, IServiceCollection registrations)
{
    private readonly Dictionary<Type, OptionsProbe> _probes = registrations.Select(static r => r.ServiceType)
        .Where(IsOptionsService).Select(static type => type.GenericTypeArguments[0]).Distinct().ToDictionary(static type => type, OptionsProbe.For);
    private readonly ConcurrentDictionary<Type, OptionsProbe> _furtherProbes = new();
    private readonly FlagFilterValidator? _filters = FlagFilterValidator.Find(registrations);
    private readonly ConfigurationValidator[] _hooks =
        [.. registrations.Where(static r => r.ServiceType == typeof(ConfigurationValidator))
            .Select(static r => r.ImplementationInstance).Cast<ConfigurationValidator>()];

    public bool Checks(Type options) => _probes.ContainsKey(options);

    /// <summary>Checks one options type; null for everything.</summary>
    public OptionsCheck CheckOf(Type? only) => (provider, candidate, further) => InScope(services =>
    {
        List<OptionsFailure> failures =
        [
            .. (only is null ? _probes.Keys.Union(further.Select(static options => options.Type)) : [only]).SelectMany(type =>
                (_probes.GetValueOrDefault(type) ?? _furtherProbes.GetOrAdd(type, OptionsProbe.For))
                    .Run(services, provider, candidate, hasOwnNames: Checks(type), further)),
        ];
        if (only is null && host.GetService<IConfiguration>() is { } whole)
        {
            failures.AddRange(_filters?.Run(services, whole, provider, candidate) ?? []);
            failures.AddRange(LogLevelValidator.Run(whole, provider, candidate));
            failures.AddRange(_hooks.SelectMany(hook => hook.Run(services, whole, provider, candidate)));
        }

        // Without the library, the application may keep other settings in a section of flags.
        failures.AddRange((_filters is null ? [] : candidate.InvalidFlags).Select(flag =>
            new OptionsFailure("feature flags", new FormatException(flag.Rule), flag.Rule, candidate, name => name == flag.Name)));
        return failures;
    });

    private static bool IsOptionsService(Type type) => type.IsConstructedGenericType
        && (type.GetGenericTypeDefinition() == typeof(IOptionsChangeTokenSource<>) || type.GetGenericTypeDefinition() == typeof(IValidateOptions<>));

    // Options for IOptionsSnapshot may depend on scoped services.
    private T InScope<T>(Func<IServiceProvider, T> use)
    {
        AsyncServiceScope scope = host.CreateAsyncScope();
        try
        {
            return use(scope.ServiceProvider);
        }
        finally
        {
            // Dispose throws if a service is only IAsyncDisposable. Such a service must not resume on the caller's blocked context or scheduler.
            // Without those, stay on this thread: waiting for another one starves the pool when many providers reload at once.
            bool mayRunHere = SynchronizationContext.Current is null && TaskScheduler.Current == TaskScheduler.Default;
            (mayRunHere ? scope.DisposeAsync().AsTask() : Task.Run(() => scope.DisposeAsync().AsTask())).GetAwaiter().GetResult();
        }
    }
}
