using System.Collections.Concurrent;
using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Reloading;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Etcd.Configuration.Validation;

/// <summary>
/// Runs a host's validation: every options type that is bound to configuration or has a validator, the feature filters, and the
/// validators of the whole configuration.
/// </summary>
internal sealed class HostValidation
{
    // Marks a collection whose application has opted in.
    private static readonly ServiceDescriptor Rejection = ServiceDescriptor.Singleton(new OptIn());

    private readonly IServiceProvider _services;
    private readonly Dictionary<Type, OptionsProbe> _probes;
    private readonly ConcurrentDictionary<Type, OptionsProbe> _furtherProbes = new();
    private readonly FlagFilterValidator? _filters;
    private readonly ConfigurationValidator[] _hooks;

    // The options type of each ValidateDataAnnotations on .NET 11. Its validator is always asynchronous, even if no attribute is.
    private readonly Type[] _annotated;

    // Null if the container gives out the root's provider itself. Autofac creates another wrapper each time.
    private readonly ScopeIdentity? _rootScope;

    private HostValidation(IServiceProvider services, IServiceCollection registrations)
    {
        _services = services;
        _rootScope = services.GetService<IServiceProvider>() == services ? null : services.GetService<ScopeIdentity>();
        Rejects = registrations.Contains(Rejection);
        SeesBindingsEnd = registrations.Contains(OptionsBinding.EndHook) || OptionsCaches.HasOurFactory(registrations);
        _filters = FlagFilterValidator.Find(registrations);
        _hooks = [.. registrations.Where(static r => r.ServiceType == typeof(ConfigurationValidator)).Select(static r => (ConfigurationValidator)r.ImplementationInstance!)];
        _annotated =
        [
            .. registrations
                .Where(static r => r.ImplementationInstance is not null && r.ServiceType.Assembly.GetName().Name == "Microsoft.Extensions.Options.DataAnnotations")
                .SelectMany(static r => r.ServiceType.GenericTypeArguments),
        ];
        _probes = registrations.Select(registration => registration.ServiceType)
            .Where(type => type.IsConstructedGenericType && type.GetGenericTypeDefinition() is var kind
                && (kind == typeof(IOptionsChangeTokenSource<>) || kind == typeof(IValidateOptions<>)))
            .Select(type => type.GenericTypeArguments[0])
            .Distinct()
            .ToDictionary(type => type, OptionsProbe.For);
    }

    /// <summary>Whether the application has asked for validation.</summary>
    public bool Rejects { get; }

    public bool SeesBindingsEnd { get; }

    /// <summary>
    /// How often a provider has fallen back to other settings while the host was built. Options that were created before a fallback
    /// are outdated.
    /// </summary>
    public int Fallbacks { get; set; }

    /// <summary>The host's providers.</summary>
    public ReloadPort[] Providers { private get; set; } = [];

    public bool HasOverlay => Array.Exists(Providers, static provider => provider.State.Overlay is not null);

    public static bool IsIn(IServiceCollection registrations) => registrations.Any(static r => r.ServiceType == typeof(HostValidation));

    public static void AddTo(IServiceCollection registrations)
    {
        registrations.AddSingleton(services => new HostValidation(services, registrations));
        registrations.AddScoped<ScopeIdentity>();
        OptionsBinding.AddTo(registrations);
    }

    /// <summary>Makes the providers reject invalid revisions.</summary>
    public static void AddRejecting(IServiceCollection registrations)
    {
        registrations.Add(Rejection);
        OptionsCaches.AddTo(registrations);
    }

    public bool IsRoot(IServiceProvider services) => services == _services || (_rootScope is not null && services.GetService<ScopeIdentity>() == _rootScope);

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
        if (only is null && _services.GetService<IConfiguration>() is { } whole)
        {
            failures.AddRange(_filters?.Run(services, whole, provider, candidate) ?? []);
            failures.AddRange(_hooks.SelectMany(hook => hook.Run(services, whole, provider, candidate)));
        }

        // Without validation or the library, the application may keep other settings in a section of flags.
        failures.AddRange((Rejects || _filters is not null ? candidate.InvalidFlags : []).Select(flag =>
            new OptionsFailure("feature flags", new FormatException(flag.Rule), flag.Rule, candidate, name => name == flag.Name) { IsAdvisory = !Rejects }));
        return failures;
    });

    public void WarnOfAsyncValidators()
    {
        Type[] found = InScope<Type[]>(services =>
            [.. _probes.Where(probe => probe.Value.CountAsyncValidators(services) > _annotated.Count(type => type == probe.Key)).Select(static p => p.Key)]);
        foreach (Type options in found)
        {
            if (_services.GetService<ILoggerFactory>() is { } logging)
                ConfigurationLog.AsyncValidator(logging.CreateLogger(EtcdConfigurationTelemetry.LogCategory), options.Name);
        }
    }

    // Options for IOptionsSnapshot may depend on scoped services.
    private T InScope<T>(Func<IServiceProvider, T> use)
    {
        AsyncServiceScope scope = _services.CreateAsyncScope();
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

    private sealed class OptIn;

    private sealed class ScopeIdentity;
}
