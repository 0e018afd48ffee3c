using System.Globalization;
using Etcd.Client.Hosting;
using Etcd.Configuration;
using Etcd.Configuration.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;

namespace Microsoft.Extensions.Hosting;

/// <summary>Adds settings from etcd to an application, with a health check and telemetry.</summary>
public static class EtcdConfigurationHostingExtensions
{
    /// <summary>
    /// Adds settings from etcd, configured by <see cref="EtcdConfigurationSettings"/> in the application's other configuration. Loads them and blocks
    /// until they are there, then follows changes. They override settings added before.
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
        EtcdConfigurationSettings settings = Read(builder.Configuration, connectionName);
        IEnumerable<string> keys = typeof(EtcdConfigurationSettings).GetProperties().Select(static property => property.Name);
        UnknownKeys.Check(builder, EtcdConfigurationSettings.SectionName, connectionName, keys, EtcdConfigurationTelemetry.LogCategory);
        configureSettings?.Invoke(settings);
        var source = new EtcdConfigurationSource { HasHost = builder.Services.Any(service => service.ServiceType == typeof(HostBuilderContext)) };
        settings.ApplyTo(source, builder.Environment);
        configureSource?.Invoke(source);
        if (source is { HasConnection: false, Optional: false })
        {
            throw new InvalidOperationException(
                $"The configuration '{connectionName}' has no endpoint: set the connection string 'ConnectionStrings:{connectionName}' or "
                + $"the section '{EtcdConfigurationSettings.SectionName}' (or '{EtcdConfigurationSettings.SectionName}:{connectionName}'). "
                + "To start without one, as under 'dotnet ef', set Optional.");
        }

        builder.Configuration.Add(source);
        AddServices(builder, settings);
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

    private static void AddServices(IHostApplicationBuilder builder, EtcdConfigurationSettings settings)
    {
        builder.Services.AddEtcdConfiguration();
        // Etcd.Client.Hosting replaces [service] in the names of its work with this name.
        if (settings.ServiceName is { } service)
            builder.Services.AddKeyedSingleton<string>("Etcd.ServiceName", service);
        if (!settings.DisableTracing)
            builder.Services.AddOpenTelemetry().WithTracing(tracing => tracing.AddSource(EtcdConfigurationTelemetry.ActivitySourceName));
        if (!settings.DisableMetrics)
            builder.Services.AddOpenTelemetry().WithMetrics(metrics => metrics.AddMeter(EtcdConfigurationTelemetry.MeterName));
        // One check covers all of the application's providers, and two with the same name would make its start fail.
        const string Check = EtcdConfigurationServicesExtensions.HealthCheckName;
        if (!settings.DisableHealthChecks && builder.Properties.TryAdd($"Aspire.HealthChecks.{Check}", true))
            builder.Services.AddHealthChecks().AddEtcdConfiguration();
    }
}
