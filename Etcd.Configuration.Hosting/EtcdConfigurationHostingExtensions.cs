using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Etcd.Client.Hosting;
using Etcd.Configuration;
using Etcd.Configuration.Composition;
using Etcd.Configuration.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Microsoft.Extensions.Hosting;

/// <summary>Adds settings from etcd to an application, with validation, a health check and telemetry.</summary>
public static class EtcdConfigurationHostingExtensions
{
    /// <summary>
    /// Adds settings from etcd, configured by <see cref="EtcdConfigurationSettings"/> in the application's other configuration. Loads them and blocks
    /// until they are there, then follows changes. They override settings added before. A revision that fails the binding or the
    /// validators of the application's options is rejected.
    /// </summary>
    /// <param name="builder">The application.</param>
    /// <param name="connectionName">The name of the connection string and of the section below <c>Aspire:Etcd:Configuration</c>.</param>
    /// <param name="configureSettings">Changes the settings after they were read; null (the default) to keep them.</param>
    /// <param name="configureSource">Changes the source, last of all; null (the default) to keep it.</param>
    /// <exception cref="InvalidOperationException">No endpoint of etcd is configured, and the settings are not optional.</exception>
    /// <exception cref="EtcdConfigurationException">The settings could not be loaded, and there is no fallback.</exception>
    /// <example>
    /// <code>
    /// builder.AddEtcdConfiguration("etcd");
    /// </code>
    /// </example>
    public static void AddEtcdConfiguration(
        this IHostApplicationBuilder builder,
        string connectionName,
        Action<EtcdConfigurationSettings>? configureSettings = null,
        Action<EtcdConfigurationSource>? configureSource = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(connectionName);
        (EtcdConfigurationSettings settings, EtcdConfigurationSource source) =
            Describe(builder.Configuration, builder.Environment, connectionName, configureSettings, configureSource);
        CheckKeys(builder.Services, builder.Configuration, connectionName);

        // Another kind of builder, such as MAUI's, builds no host that could validate the settings.
        if (!builder.Services.Any(static service => service.ServiceType == typeof(HostBuilderContext)))
            source.Registration = null;
        builder.Configuration.Add(source);
        AddServices(builder.Services, settings, source);
        ObservableLoggerFactory.DecorateOnBuild();
    }

    /// <summary>The same for the classic host builder. It builds the sources that were added before, to read the connection string.</summary>
    /// <param name="builder">The application.</param>
    /// <param name="connectionName">The name of the connection string and of the section below <c>Aspire:Etcd:Configuration</c>.</param>
    /// <param name="configureSettings">Changes the settings after they were read; null (the default) to keep them.</param>
    /// <param name="configureSource">Changes the source, last of all; null (the default) to keep it.</param>
    /// <example>
    /// <code>
    /// IHost host = Host.CreateDefaultBuilder().AddEtcdConfiguration("etcd").Build();
    /// </code>
    /// </example>
    [SuppressMessage(
        "ApiDesign", "RS0026:Do not add multiple public overloads with optional parameters", Justification = "They extend different types.")]
    public static IHostBuilder AddEtcdConfiguration(
        this IHostBuilder builder,
        string connectionName,
        Action<EtcdConfigurationSettings>? configureSettings = null,
        Action<EtcdConfigurationSource>? configureSource = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(connectionName);
        (EtcdConfigurationSettings Settings, EtcdConfigurationSource Source) added = default;
        ObservableLoggerFactory.DecorateOnBuild();
        return builder
            .ConfigureAppConfiguration((context, configuration) =>
            {
                IConfiguration before = configuration as IConfiguration ?? configuration.Build();
                added = Describe(before, context.HostingEnvironment, connectionName, configureSettings, configureSource);

                // The host builds its own providers, and these would keep watching.
                IEnumerable<IConfigurationProvider> replaced = before == configuration ? [] : ((IConfigurationRoot)before).Providers;
                foreach (EtcdConfigurationProvider spare in replaced.OfType<EtcdConfigurationProvider>())
                    spare.Dispose();
                configuration.Add(added.Source);
            })
            .ConfigureServices((context, services) =>
            {
                CheckKeys(services, context.Configuration, connectionName);
                AddServices(services, added.Settings!, added.Source!);
            });
    }

    private static (EtcdConfigurationSettings, EtcdConfigurationSource) Describe(
        IConfiguration configuration,
        IHostEnvironment environment,
        string connectionName,
        Action<EtcdConfigurationSettings>? configureSettings,
        Action<EtcdConfigurationSource>? configureSource)
    {
        EtcdConfigurationSettings settings = Read(configuration, connectionName);
        configureSettings?.Invoke(settings);
        var source = new EtcdConfigurationSource { Registration = new() };
        settings.ApplyTo(source, environment);
        configureSource?.Invoke(source);
        if (source is { HasConnection: false, Optional: false })
        {
            throw new InvalidOperationException(
                $"The configuration '{connectionName}' has no endpoint: set the connection string 'ConnectionStrings:{connectionName}' or "
                + $"the section '{EtcdConfigurationSettings.SectionName}' (or '{EtcdConfigurationSettings.SectionName}:{connectionName}'). "
                + "To start without one, as under 'dotnet ef', set Optional.");
        }

        return (settings, source);
    }

    private static void CheckKeys(IServiceCollection services, IConfiguration configuration, string connectionName)
    {
        IEnumerable<string> keys = typeof(EtcdConfigurationSettings).GetProperties().Select(static property => property.Name);
        UnknownKeys.Check(
            services, configuration, EtcdConfigurationSettings.SectionName, connectionName, keys, EtcdConfigurationTelemetry.LogCategory);
    }

    private static EtcdConfigurationSettings Read(IConfiguration configuration, string name)
    {
        var settings = new EtcdConfigurationSettings();
        IConfigurationSection section = configuration.GetSection(EtcdConfigurationSettings.SectionName);
        Read(section, settings);
        Read(section.GetSection(name), settings);

        if (configuration.GetConnectionString(name) is { Length: > 0 } connectionString)
            settings.ConnectionString = connectionString;
        return settings;
    }

    private static void Read(IConfigurationSection section, EtcdConfigurationSettings settings)
    {
        // The binder appends to a list, and ignores one that is written as a single value.
        IConfigurationSection prefixes = section.GetSection(nameof(settings.Prefixes));
        if (prefixes.Exists())
            settings.Prefixes.Clear();
        section.Bind(settings);
        if (prefixes.Value is { Length: > 0 } only)
            settings.Prefixes = [only];
        // The binder takes a whole number for days, but a connection string's timeouts are seconds.
        if (int.TryParse(section[nameof(settings.LoadTimeout)], CultureInfo.InvariantCulture, out int seconds))
            settings.LoadTimeout = TimeSpan.FromSeconds(seconds);
    }

    private static void AddServices(IServiceCollection services, EtcdConfigurationSettings settings, EtcdConfigurationSource source)
    {
        HostConnection.AddTo(services.AddEtcdConfiguration(), source);
        // Etcd.Client.Hosting replaces [service] in the names of its work with this name.
        if (settings.ServiceName is { } service)
            services.AddKeyedSingleton<string>("Etcd.ServiceName", service);
        if (!settings.DisableTracing)
            services.AddOpenTelemetry().WithTracing(tracing => tracing.AddSource(EtcdConfigurationTelemetry.ActivitySourceName));
        if (!settings.DisableMetrics)
            services.AddOpenTelemetry().WithMetrics(metrics => metrics.AddMeter(EtcdConfigurationTelemetry.MeterName));
        // One check covers all of the application's providers, and two with the same name would make its start fail.
        if (!settings.DisableHealthChecks && !services.Any(static service => service.ServiceType == typeof(HealthCheckAdded)))
            services.AddSingleton(new HealthCheckAdded()).AddHealthChecks().AddEtcdConfiguration();
    }

    private sealed class HealthCheckAdded;
}
