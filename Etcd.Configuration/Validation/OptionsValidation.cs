using Etcd.Configuration.Mapping;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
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
    private readonly IServiceProvider _services;
    private readonly Dictionary<Type, OptionsProbe> _probes;

    // Set during a check, which creates options itself, and permanently once the host is built.
    private bool _suspended;

    private OptionsValidation(IServiceProvider services, IServiceCollection registrations)
    {
        _services = services;
        _probes = registrations.Select(registration => registration.ServiceType)
            .Where(type => type.IsConstructedGenericType && type.GetGenericTypeDefinition() is var kind
                && (kind == typeof(IOptionsChangeTokenSource<>) || kind == typeof(IValidateOptions<>)))
            .Select(type => type.GenericTypeArguments[0])
            .Distinct()
            .ToDictionary(type => type, OptionsProbe.For);
    }

    public static void AddTo(IServiceCollection registrations)
    {
        if (registrations.Any(registration => registration.ServiceType == typeof(OptionsValidation)))
            return;
        registrations.AddSingleton(services => new OptionsValidation(services, registrations));
        registrations.Insert(0, ServiceDescriptor.Singleton(typeof(IConfigureOptions<>), typeof(BeforeBinding<>)));
    }

    private void OnCreating(Type options)
    {
        // By name, so that this package depends only on the hosting abstractions.
        bool isBuilt = options.FullName == "Microsoft.Extensions.Hosting.HostOptions";
        if (!(isBuilt || _probes.ContainsKey(options)) || Interlocked.Exchange(ref _suspended, true))
            return;
        try
        {
            OptionsCheck check = Check(isBuilt ? [.. _probes.Values] : [_probes[options]]);
            EtcdConfigurationProvider[] providers = [.. _services.GetService<IConfiguration>()?.GetEtcdProviders() ?? []];
            // Options may span providers, so each gets to fall back before any of them fails the start.
            foreach (EtcdConfigurationProvider provider in providers)
                provider.FallBackIfInvalid(check);
            foreach (EtcdConfigurationProvider provider in isBuilt ? providers : [])
                provider.StartValidating(check);
        }
        finally
        {
            Volatile.Write(ref _suspended, isBuilt);
        }
    }

    private OptionsCheck Check(OptionsProbe[] probes) => (provider, candidate) =>
    {
        // Options for IOptionsSnapshot may depend on scoped services.
        AsyncServiceScope scope = _services.CreateAsyncScope();
        try
        {
            return [.. probes.SelectMany(probe => probe.Run(scope.ServiceProvider, provider, candidate))];
        }
        finally
        {
            // Dispose throws if a service is only IAsyncDisposable. The thread pool avoids the caller's blocked synchronization context.
            Task.Run(() => scope.DisposeAsync().AsTask()).GetAwaiter().GetResult();
        }
    };

    private sealed class BeforeBinding<T>(OptionsValidation validation) : IConfigureNamedOptions<T>
        where T : class
    {
        public void Configure(string? name, T options) => Configure(options);

        public void Configure(T options) => validation.OnCreating(typeof(T));
    }
}
