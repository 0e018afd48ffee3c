using Etcd.Configuration.Rollouts;
using Etcd.Configuration.Tracking;
using Etcd.Configuration.Validation;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Primitives;

namespace Etcd.Configuration.Composition;

/// <summary>
/// Connects a host's registered sources to its services, and validates their first settings.
/// <para>Providers load before any service exists, and a hosted service would validate their settings too late. The host
/// creates its <c>HostOptions</c> at the end of <c>Build</c>, so all options are validated at that point. Options that are
/// needed earlier, such as the log levels, are validated individually just before they are bound, because the other validators
/// may depend on logging, which is still being built.</para>
/// </summary>
internal sealed class HostConnection(IServiceProvider services, HostValidation validation, SourceRegistration[] sources)
{
    // Set during a check, which creates options itself, and permanently once the host is built.
    private bool _isSuspended;

    /// <summary>How often a provider has fallen back to other settings while the host was built. Options from before that are outdated.</summary>
    public int Fallbacks { get; private set; }

    public bool HasOverlay =>
        Array.Exists(sources, static source => source.Connected is EtcdConfigurationProvider { Components.Port.MayShowOverlay: true });

    /// <summary>The host's etcd providers, including registered ones that another source wraps.</summary>
    public static IEnumerable<IConfigurationProvider> ProvidersOf(IServiceProvider services) =>
        OtherSources.Flatten(services.GetService<IConfiguration>())
            .Where(static provider => provider is EtcdConfigurationProvider or UnconnectedProvider)
            .Union(services.GetServices<SourceRegistration>().Select(static source => source.Connected).OfType<IConfigurationProvider>());

    /// <summary>The line that registers a plain source; null for any.</summary>
    public static string AdviceFor(EtcdConfigurationSource? source)
    {
        string prefixes = string.Join(", ", source?.Selections.Where(static s => !s.IsSingle).Select(static s => $"\"{s.Name}\"") ?? ["\"config/\""]);
        string reports = source?.ReportAs is { } service ? $" settings.ReportStatus = true; settings.ServiceName = \"{service}\";" : "";
        return "Add the package Etcd.Configuration.Hosting, "
            + "and replace Configuration.AddEtcd with this line, which connects to ConnectionStrings:etcd: "
            + $"builder.AddEtcdConfiguration(\"etcd\", settings => {{ settings.Prefixes = [{prefixes}];{reports} }}); "
            + "A third argument configures the source.";
    }

    public static void AddTo(IServiceCollection registrations, EtcdConfigurationSource source)
    {
        if (source.Registration is null)
            return;
        AddTo(registrations.AddSingleton(source.Registration));
        if (source is { ReportAs: not null, ReloadOnChange: true })
            HostHealth.AddSignalsTo(registrations);
    }

    public static void AddTo(IServiceCollection registrations)
    {
        registrations.TryAddSingleton<HostHealth>();
        registrations.TryAddSingleton(
            services => new HostConnection(services, new(services, registrations), [.. services.GetServices<SourceRegistration>()]));
        TrackedOptions.AddTo(registrations);
    }

    public void BeforeBuilding(Type options)
    {
        if (Volatile.Read(ref _isSuspended))
            return;

        // By name, so that this package depends only on the hosting abstractions.
        if (options.FullName == "Microsoft.Extensions.Hosting.HostOptions")
            Validate(null);
        else if (validation.Checks(options))
            Validate(options);
    }

    public void OnDropped(SettingReader reader) => Array.ForEach(sources, source => source.Reads.OnDropped(reader));

    /// <param name="only">The options to validate; null for all, which completes the connection.</param>
    /// <exception cref="InvalidOperationException">The application asks for validation, but has registered no source.</exception>
    /// <exception cref="EtcdConfigurationException">The settings are invalid, and there is no fallback.</exception>
    public void Validate(Type? only)
    {
        if (Interlocked.Exchange(ref _isSuspended, true))
            return;

        try
        {
            IConfiguration whole = services.GetRequiredService<IConfiguration>();
            foreach (SourceRegistration source in sources)
                source.Connected = source.FindIn(whole);
            EtcdConfigurationProvider[] providers = [.. sources.Select(static source => source.Connected).OfType<EtcdConfigurationProvider>()];
            if (only is null)
                Connect(providers, whole);

            // Options may span providers, so each gets to fall back before any of them fails the start.
            OptionsCheck check = validation.CheckOf(only);
            StartupValidation[] startups = Array.ConvertAll(providers, provider => new StartupValidation(provider.Components, provider, check));
            foreach (StartupValidation startup in only is null && startups.Length == 1 ? [] : startups)
                Fallbacks += startup.FallBackIfInvalid() ? 1 : 0;
            foreach (StartupValidation startup in only is null ? startups : [])
                Fallbacks += startup.StartValidating() ? 1 : 0;
        }
        finally
        {
            Volatile.Write(ref _isSuspended, only is null);
        }
    }

    private void Connect(EtcdConfigurationProvider[] providers, IConfiguration whole)
    {
        // Otherwise a plain provider's revisions would go unchecked, although the application has asked for validation.
        if (services.GetService<ValidationRequest>() is not null)
        {
            EtcdConfigurationSource? plain = ProvidersOf(services).OfType<EtcdConfigurationProvider>()
                .Select(static provider => provider.Components.Source).FirstOrDefault(static s => s.Registration is null);
            if (plain is not null || (sources.Length == 0 && !ProvidersOf(services).Any()))
            {
                throw new InvalidOperationException(
                    "ValidateEtcdConfiguration needs the host's registration for every source from etcd. " + AdviceFor(plain));
            }
        }

        HostLogging.Connect(services);
        Array.ForEach(sources, static source => source.StopSpareReports());
        foreach (ProviderComponents provider in providers.Select(static provider => provider.Components))
        {
            provider.Rollouts?.Health = services.GetRequiredService<HostHealth>();
            services.GetService<IHostApplicationLifetime>()?.ApplicationStarted.Register(() => provider.Reads!.HasStarted = true);

            // Another source may begin to override a key. The subscription ends with the configuration.
            if (provider.Reporter is { } reporter)
                _ = ChangeToken.OnChange(whole.GetReloadToken, reporter.Refresh);
        }
    }
}

/// <summary>Marks the services of an application that has called <c>ValidateEtcdConfiguration</c>.</summary>
internal sealed class ValidationRequest;
