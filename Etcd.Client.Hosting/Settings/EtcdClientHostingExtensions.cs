using System.Runtime.CompilerServices;
using Etcd.Client;
using Etcd.Client.Hosting;
using Etcd.Protocol.Threading;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Diagnostics.HealthChecks;

namespace Microsoft.Extensions.Hosting;

/// <summary>Adds etcd clients to an application, with configuration, health checks and telemetry.</summary>
public static class EtcdClientHostingExtensions
{
    private const string HealthCheckName = "Etcd.Client";

    /// <summary>
    /// Adds a shared <see cref="IEtcdClient"/>, configured by <see cref="EtcdClientSettings"/>. The client connects on the first call. For several
    /// clusters, use <see cref="AddKeyedEtcdClient"/>.
    /// </summary>
    /// <param name="builder">The application.</param>
    /// <param name="connectionName">The name of the connection string and of the section below <c>Aspire:Etcd:Client</c>.</param>
    /// <param name="configureSettings">Changes the settings after they were read; null (the default) to keep them.</param>
    /// <param name="configureOptions">Changes the client's options, last of all; null (the default) to keep them.</param>
    /// <example>
    /// <code>
    /// builder.AddEtcdClient("etcd");
    /// </code>
    /// </example>
    public static void AddEtcdClient(
        this IHostApplicationBuilder builder,
        string connectionName,
        Action<EtcdClientSettings>? configureSettings = null,
        Action<EtcdClientOptions>? configureOptions = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(connectionName);
        Add(builder, connectionName, key: null, configureSettings, configureOptions);
    }

    /// <summary>Adds a keyed <see cref="IEtcdClient"/>, for applications that use several clusters.</summary>
    /// <param name="builder">The application.</param>
    /// <param name="name">
    /// The service key, which is also the name of the connection string and of the section below <c>Aspire:Etcd:Client</c>.
    /// </param>
    /// <param name="configureSettings">Changes the settings after they were read; null (the default) to keep them.</param>
    /// <param name="configureOptions">Changes the client's options, last of all; null (the default) to keep them.</param>
    public static void AddKeyedEtcdClient(
        this IHostApplicationBuilder builder,
        string name,
        Action<EtcdClientSettings>? configureSettings = null,
        Action<EtcdClientOptions>? configureOptions = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(name);
        Add(builder, name, key: name, configureSettings, configureOptions);
    }

    private static void Add(
        IHostApplicationBuilder builder,
        string name,
        string? key,
        Action<EtcdClientSettings>? configureSettings,
        Action<EtcdClientOptions>? configureOptions)
    {
        ArgumentNullException.ThrowIfNull(builder);
        EtcdClientSettings settings = ClientSettingsReader.Read(builder.Configuration, name);
        UnknownKeys.Check(
            builder.Services, builder.Configuration, EtcdClientSettings.SectionName, name, ClientSettingsReader.Keys, "Etcd.Client.Hosting");
        configureSettings?.Invoke(settings);
        ClientRegistration[] earlier = Register(builder, key, new ClientRegistration(name, settings));
        if (key is null)
            builder.Services.AddEtcdClient(Configure);
        else
            builder.Services.AddKeyedEtcdClient(key, Configure);
        builder.Services.AddOptions<EtcdLocksOptions>(key)
            .PostConfigure<IServiceProvider>(static (locks, services) => locks.ServiceName ??= ServiceNames.Of(services));
        AddTelemetry(builder, settings);
        if (!settings.DisableHealthChecks)
            AddHealthCheck(builder, key, settings);

        void Configure(EtcdClientOptions options)
        {
            settings.ApplyTo(options, name, earlier);
            configureOptions?.Invoke(options);
        }
    }

    /// <returns>The client's earlier registrations.</returns>
    private static ClientRegistration[] Register(IHostApplicationBuilder builder, string? key, ClientRegistration registration)
    {
        (Type, string?) property = (typeof(ClientRegistration), key);
        ClientRegistration[] earlier = builder.Properties.TryGetValue(property, out object? known) ? (ClientRegistration[])known : [];
        builder.Properties[property] = (ClientRegistration[])[.. earlier, registration];
        return earlier;
    }

    private static void AddTelemetry(IHostApplicationBuilder builder, EtcdClientSettings settings)
    {
        if (!settings.DisableTracing)
            builder.Services.AddOpenTelemetry().WithTracing(tracing => tracing.AddSource(EtcdTelemetry.ActivitySourceName));
        if (!settings.DisableMetrics)
            builder.Services.AddOpenTelemetry().WithMetrics(metrics => metrics.AddMeter(EtcdTelemetry.MeterName));
    }

    // Two health checks with the same name would make the application's start fail.
    private static void AddHealthCheck(IHostApplicationBuilder builder, string? key, EtcdClientSettings settings)
    {
        string name = key is null ? HealthCheckName : $"{HealthCheckName}_{key}";
        if (!builder.Properties.TryAdd($"Aspire.HealthChecks.{name}", true))
            return;

        var hasRun = new StrongBox<bool>();
        builder.Services.AddHealthChecks().Add(new HealthCheckRegistration(
            name,
            services => new EtcdHealthCheck(
                key is null ? services.GetRequiredService<IEtcdClient>() : services.GetRequiredKeyedService<IEtcdClient>(key))
            {
                IsLimitedByCaller = settings.HealthCheckTimeout is not null,
                HasRun = hasRun,
            },
            settings.HealthCheckFailureStatus,
            settings.HealthCheckTags,
            settings.HealthCheckTimeout?.ForTimer()));
    }
}
