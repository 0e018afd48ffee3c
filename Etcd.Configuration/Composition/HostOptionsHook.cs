using Etcd.Configuration.Rollouts;
using Etcd.Configuration.Validation;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Etcd.Configuration.Composition;

/// <summary>
/// Connects the providers to the host's options, to validate their first settings.
/// <para>Providers load before any service exists, and a hosted service would validate their settings too late. The host
/// creates its <c>HostOptions</c> at the end of <c>Build</c>, so all options are validated at that point. Options that are
/// needed earlier, such as the log levels, are validated individually just before they are bound, because the other validators
/// may depend on logging, which is still being built.</para>
/// </summary>
internal sealed class HostOptionsHook(IServiceProvider services, HostValidation validation)
{
    // Set during a check, which creates options itself, and permanently once the host is built.
    private bool _suspended;

    /// <summary>Makes the providers reject invalid revisions.</summary>
    public static void AddRejecting(IServiceCollection registrations)
    {
        AddTo(registrations);
        HostValidation.AddRejecting(registrations);
    }

    /// <summary>Connects providers that save or report their settings. The services of other applications stay untouched.</summary>
    public static void AddIfNeeded(IServiceCollection registrations)
    {
        if (registrations.FirstOrDefault(static r => r.ServiceType == typeof(HostBuilderContext))?.ImplementationInstance is not HostBuilderContext context)
            return;
        EtcdConfigurationProvider[] providers = [.. ProviderSearch.Find<EtcdConfigurationProvider>(context.Configuration)];
        if (!providers.Any(static provider => provider.Host.NeedsOptions))
            return;

        AddTo(registrations);
        if (providers.Any(static provider => provider.Components.Rollouts is not null))
            HostHealth.AddSignalsTo(registrations);

        // A HostBuilder has already raised the event that calls Complete, so the end hook is added through our options factory. From
        // .NET 11 on, that factory would turn off asynchronous validators.
        if (context.Configuration is not IConfigurationManager && typeof(Options).Assembly.GetName().Version?.Major < 11)
            OptionsCaches.AddFactoryTo(registrations);
    }

    /// <summary>As <see cref="AddIfNeeded"/>, once the application has added all its services.</summary>
    public static void Complete(IServiceCollection registrations)
    {
        AddIfNeeded(registrations);
        if (HostValidation.IsIn(registrations) && !registrations.Contains(OptionsBinding.EndHook))
            registrations.Insert(0, OptionsBinding.EndHook);
    }

    private static void AddTo(IServiceCollection registrations)
    {
        if (HostValidation.IsIn(registrations))
            return;

        HostValidation.AddTo(registrations);
        registrations.AddSingleton<HostOptionsHook>();
        registrations.TryAddSingleton<EtcdRolloutSignals>();
        registrations.AddSingleton<HostHealth>();
        registrations.Insert(0, ServiceDescriptor.Singleton(typeof(IConfigureOptions<>), typeof(BeforeBinding<>)));
    }

    private void OnCreating(Type options)
    {
        if (!validation.Rejects)
            ValidationScope.AbandonIfNested(static (provider, settings) => settings == ((EtcdConfigurationProvider)provider).Components.Port.State.Visible.Values);

        // By name, so that this package depends only on the hosting abstractions.
        bool isBuilt = options.FullName == "Microsoft.Extensions.Hosting.HostOptions";
        if (!(isBuilt || validation.Checks(options)) || Interlocked.Exchange(ref _suspended, true))
            return;

        try
        {
            EtcdConfigurationProvider[] providers =
                services.GetService<IConfiguration>() is { } whole ? [.. ProviderSearch.Find<EtcdConfigurationProvider>(whole)] : [];
            validation.Providers = [.. providers.Select(static provider => provider.Components.Port)];
            foreach (EtcdConfigurationProvider provider in providers)
            {
                provider.Host.Claim();
                if (isBuilt && provider.Components.Rollouts is { } rollouts)
                    rollouts.Health = services.GetRequiredService<HostHealth>();
            }

            OptionsCheck check = validation.CheckOf(isBuilt ? null : options);
            Validate([.. providers.Select(provider => new StartupValidation(provider.Components, provider, check))], isBuilt);
        }
        finally
        {
            Volatile.Write(ref _suspended, isBuilt);
        }
    }

    private void Validate(StartupValidation[] providers, bool isBuilt)
    {
        if (!validation.Rejects)
        {
            Array.ForEach(providers, provider => provider.ProtectFile(isBuilt));
            return;
        }

        // Options may span providers, so each gets to fall back before any of them fails the start.
        foreach (StartupValidation provider in providers)
            validation.Fallbacks += provider.FallBackIfInvalid() ? 1 : 0;
        if (!isBuilt)
            return;
        foreach (StartupValidation provider in providers)
            validation.Fallbacks += provider.StartValidating() ? 1 : 0;
        validation.WarnOfAsyncValidators();
    }

    private sealed class BeforeBinding<T>(HostOptionsHook hook) : IConfigureNamedOptions<T>
        where T : class
    {
        public void Configure(string? name, T options) => Configure(options);

        public void Configure(T options) => hook.OnCreating(typeof(T));
    }
}
