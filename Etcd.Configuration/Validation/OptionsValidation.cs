using Etcd.Configuration.Diagnostics;
using Etcd.Configuration.Effects;
using Etcd.Configuration.Flags;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Rollouts.Instance;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;

namespace Etcd.Configuration.Validation;

/// <summary>Returns the options that fail if a provider has the candidate's settings.</summary>
internal delegate IReadOnlyList<OptionsFailure> OptionsCheck(IConfigurationProvider provider, SettingsSnapshot candidate);

/// <summary>
/// Connects the providers to every options type that is bound to configuration or has a validator.
/// <para>Providers load before any service exists, and a hosted service would check their settings too late. The host creates its
/// <c>HostOptions</c> at the end of <c>Build</c>, so everything is checked then. Options that are needed earlier, such as the log levels,
/// are checked on their own just before they are bound: the other validators may depend on the logging that is still under construction.</para>
/// </summary>
internal sealed class OptionsValidation
{
    // Marks a collection whose application has opted in.
    private static readonly ServiceDescriptor Rejection = ServiceDescriptor.Singleton(new OptIn());

    private readonly IServiceProvider _services;
    private readonly Dictionary<Type, OptionsProbe> _probes;
    private readonly bool _rejects;
    private readonly FlagFilters? _filters;
    private readonly ConfigurationHook[] _hooks;

    // The options type of each ValidateDataAnnotations on .NET 11. Its validator is always asynchronous, even if no attribute is.
    private readonly Type[] _annotated;

    // Set during a check, which creates options itself, and permanently once the host is built.
    private bool _suspended;
    private volatile EtcdConfigurationProvider[] _providers = [];

    private OptionsValidation(IServiceProvider services, IServiceCollection registrations)
    {
        _services = services;
        _rejects = registrations.Contains(Rejection);
        SeesBindingsEnd = registrations.Contains(OptionsBinding.EndHook) || OptionsCaches.HasOurFactory(registrations);
        _filters = FlagFilters.Find(registrations);
        _hooks = [.. registrations.Where(static r => r.ServiceType == typeof(ConfigurationHook)).Select(static r => (ConfigurationHook)r.ImplementationInstance!)];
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

    /// <summary>How often settings were withdrawn while the host was built. Options from before that are outdated.</summary>
    public int Fallbacks { get; private set; }

    public bool RunsCandidate => Array.Exists(_providers, static provider => provider.Status.RolloutId is not null);

    /// <summary>Whether <c>IOptions</c> keeps an instance that is created now; see <see cref="OptionsCaches"/>.</summary>
    public bool KeepsOptions => !(_rejects && (Trial.IsRunning || RunsCandidate));

    public bool SeesBindingsEnd { get; }

    public bool IsRoot(IServiceProvider services) => services == _services;

    /// <summary>Makes the providers reject invalid revisions.</summary>
    public static void AddRejecting(IServiceCollection registrations)
    {
        registrations.Add(Rejection);
        AddTo(registrations);
        OptionsCaches.AddTo(registrations);
    }

    /// <summary>Connects providers that save or report their settings. The services of other applications stay untouched.</summary>
    public static void AddIfNeeded(IServiceCollection registrations)
    {
        object? host = registrations.FirstOrDefault(registration => registration.ServiceType == typeof(HostBuilderContext))?.ImplementationInstance;
        if (host is not HostBuilderContext context || !context.Configuration.GetEtcdProviders().Any(provider => provider.NeedsHost))
            return;
        AddTo(registrations);
        // A HostBuilder is past the event that calls Complete. From .NET 11 on, our factory would turn off asynchronous validators.
        if (context.Configuration is not IConfigurationManager && typeof(Options).Assembly.GetName().Version?.Major < 11)
            OptionsCaches.AddFactoryTo(registrations);
    }

    /// <summary>As <see cref="AddIfNeeded"/>, once the application has added all its services.</summary>
    public static void Complete(IServiceCollection registrations)
    {
        AddIfNeeded(registrations);
        if (IsIn(registrations) && !registrations.Contains(OptionsBinding.EndHook))
            registrations.Insert(0, OptionsBinding.EndHook);
    }

    private static bool IsIn(IServiceCollection registrations) => registrations.Any(static r => r.ServiceType == typeof(OptionsValidation));

    private static void AddTo(IServiceCollection registrations)
    {
        if (IsIn(registrations))
            return;
        registrations.AddSingleton(services => new OptionsValidation(services, registrations));
        registrations.TryAddSingleton<EtcdRolloutSignals>();
        OptionsBinding.AddTo(registrations);
        HostHealth.AddTo(registrations);
        registrations.Insert(0, ServiceDescriptor.Singleton(typeof(IConfigureOptions<>), typeof(BeforeBinding<>)));
    }

    private void OnCreating(Type options)
    {
        if (!_rejects)
            Trial.AbandonIfNested(static (provider, settings) => ((EtcdConfigurationProvider)provider).Uses(settings));
        // By name, so that this package depends only on the hosting abstractions.
        bool isBuilt = options.FullName == "Microsoft.Extensions.Hosting.HostOptions";
        if (!(isBuilt || _probes.ContainsKey(options)) || Interlocked.Exchange(ref _suspended, true))
            return;
        try
        {
            OptionsCheck check = Check(isBuilt ? [.. _probes.Values] : [_probes[options]], isWhole: isBuilt && _rejects);
            EtcdConfigurationProvider[] providers = _providers = [.. _services.GetService<IConfiguration>()?.GetEtcdProviders() ?? []];
            HostHealth? health = isBuilt && providers.Any(static p => p.NeedsHealth) ? _services.GetRequiredService<HostHealth>() : null;
            if (_rejects)
                Validate(providers, WithFlags(check), isBuilt, health);
            else
                Array.ForEach(providers, provider => provider.Startup.ProtectFile(check, isBuilt, health));
        }
        finally
        {
            Volatile.Write(ref _suspended, isBuilt);
        }
    }

    private void Validate(EtcdConfigurationProvider[] providers, OptionsCheck check, bool isBuilt, HostHealth? health)
    {
        // Options may span providers, so each gets to fall back before any of them fails the start.
        foreach (EtcdConfigurationProvider provider in providers)
            Fallbacks += provider.Startup.FallBackIfInvalid(check) ? 1 : 0;
        foreach (EtcdConfigurationProvider provider in isBuilt ? providers : [])
            Fallbacks += provider.Startup.StartValidating(check, health) ? 1 : 0;
        if (isBuilt)
            WarnOfAsyncValidators();
    }

    private void WarnOfAsyncValidators()
    {
        AsyncServiceScope scope = _services.CreateAsyncScope();
        try
        {
            foreach ((Type options, OptionsProbe probe) in _probes)
            {
                if (probe.CountAsyncValidators(scope.ServiceProvider) > _annotated.Count(type => type == options)
                    && _services.GetService<ILoggerFactory>() is { } logging)
                {
                    ConfigurationLog.AsyncValidator(logging.CreateLogger(EtcdConfigurationTelemetry.LogCategory), options.Name);
                }
            }
        }
        finally
        {
            End(scope);
        }
    }

    private static OptionsCheck WithFlags(OptionsCheck check) => (provider, candidate) =>
    [
        .. check(provider, candidate),
        .. candidate.InvalidFlags.Select(flag =>
            new OptionsFailure("feature flags", new FormatException(flag.Rule), flag.Rule, candidate, name => name == flag.Name)),
    ];

    private OptionsCheck Check(OptionsProbe[] probes, bool isWhole) => (provider, candidate) =>
    {
        // Options for IOptionsSnapshot may depend on scoped services.
        AsyncServiceScope scope = _services.CreateAsyncScope();
        try
        {
            List<OptionsFailure> failures = [.. probes.SelectMany(probe => probe.Run(scope.ServiceProvider, provider, candidate))];
            if (isWhole && _services.GetService<IConfiguration>() is { } whole)
            {
                failures.AddRange(_filters?.Run(scope.ServiceProvider, whole, provider, candidate) ?? []);
                failures.AddRange(_hooks.SelectMany(hook => hook.Run(scope.ServiceProvider, whole, provider, candidate)));
            }

            return failures;
        }
        finally
        {
            End(scope);
        }
    };

    // Dispose throws if a service is only IAsyncDisposable. Such a service must not resume on the caller's blocked context or scheduler.
    // Without those, stay on this thread: waiting for another one starves the pool when many providers reload at once.
    private static void End(AsyncServiceScope scope)
    {
        bool mayRunHere = SynchronizationContext.Current is null && TaskScheduler.Current == TaskScheduler.Default;
        (mayRunHere ? scope.DisposeAsync().AsTask() : Task.Run(() => scope.DisposeAsync().AsTask())).GetAwaiter().GetResult();
    }

    private sealed class OptIn;

    private sealed class BeforeBinding<T>(OptionsValidation validation) : IConfigureNamedOptions<T>
        where T : class
    {
        public void Configure(string? name, T options) => Configure(options);

        public void Configure(T options) => validation.OnCreating(typeof(T));
    }
}
