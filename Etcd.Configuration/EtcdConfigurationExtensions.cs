using Etcd.Configuration;
using Etcd.Configuration.Composition;
using Etcd.Configuration.Tracking;
using Microsoft.Extensions.Hosting;

namespace Microsoft.Extensions.Configuration;

/// <summary>Adds settings from etcd to an application's configuration.</summary>
public static class EtcdConfigurationExtensions
{
    /// <summary>
    /// Adds the keys below a prefix as settings. With the prefix <c>config/</c>, <c>config/Logging/Level</c> becomes <c>Logging:Level</c>.
    /// </summary>
    /// <param name="builder">The configuration.</param>
    /// <param name="connectionString">
    /// How to reach etcd, such as <c>http://localhost:2379</c>; see <see cref="EtcdConfigurationSource.ConnectionString"/>. An optional
    /// source may have none.
    /// </param>
    /// <param name="prefix">The prefix of the keys.</param>
    /// <param name="optional">
    /// Whether the application may start without these settings. False by default; see <see cref="EtcdConfigurationSource.Optional"/>.
    /// </param>
    /// <param name="reloadOnChange">
    /// Whether to follow changes while the application runs. False by default; see <see cref="EtcdConfigurationSource.ReloadOnChange"/>.
    /// </param>
    /// <example>
    /// <code>
    /// builder.Configuration.AddEtcd("http://localhost:2379", "config/Orders/", optional: true, reloadOnChange: true);
    /// </code>
    /// </example>
    public static IConfigurationBuilder AddEtcd(
        this IConfigurationBuilder builder, string? connectionString, string prefix, bool optional = false, bool reloadOnChange = false)
    {
        if (!optional)
            ArgumentException.ThrowIfNullOrWhiteSpace(connectionString);
        ArgumentNullException.ThrowIfNull(prefix);
        return builder.AddEtcd(source =>
        {
            source.ConnectionString = connectionString;
            source.AddPrefix(prefix);
            source.Optional = optional;
            source.ReloadOnChange = reloadOnChange;
        });
    }

    /// <summary>
    /// Adds settings in layers: for all applications, for the environment, for this service, and for both. With the prefix <c>config/</c>, they are
    /// below <c>config/common/</c>, <c>config/Production/</c>, <c>config/Orders/</c> and <c>config/Orders@Production/</c>. Later ones override
    /// earlier ones. All are read at the same revision, and a transaction that changes several is one reload.
    /// </summary>
    /// <param name="builder">The configuration.</param>
    /// <param name="connectionString">
    /// How to reach etcd, such as <c>http://localhost:2379</c>; see <see cref="EtcdConfigurationSource.ConnectionString"/>. An optional
    /// source may have none.
    /// </param>
    /// <param name="prefix">The prefix that all layers have in common.</param>
    /// <param name="environment">The host's environment, which names the layers; see <see cref="EtcdConfigurationSource.AddLayers"/>.</param>
    /// <param name="optional">
    /// Whether the application may start without these settings. False by default; see <see cref="EtcdConfigurationSource.Optional"/>.
    /// </param>
    /// <param name="reloadOnChange">
    /// Whether to follow changes while the application runs. False by default; see <see cref="EtcdConfigurationSource.ReloadOnChange"/>.
    /// </param>
    /// <example>
    /// <code>
    /// builder.Configuration.AddEtcd("http://localhost:2379", "config/", builder.Environment, reloadOnChange: true);
    /// </code>
    /// </example>
    public static IConfigurationBuilder AddEtcd(
        this IConfigurationBuilder builder,
        string? connectionString,
        string prefix,
        IHostEnvironment environment,
        bool optional = false,
        bool reloadOnChange = false)
    {
        if (!optional)
            ArgumentException.ThrowIfNullOrWhiteSpace(connectionString);
        ArgumentNullException.ThrowIfNull(prefix);
        ArgumentNullException.ThrowIfNull(environment);
        return builder.AddEtcd(source =>
        {
            source.ConnectionString = connectionString;
            source.AddLayers(prefix, environment);
            source.Optional = optional;
            source.ReloadOnChange = reloadOnChange;
        });
    }

    /// <summary>Adds settings from etcd; see <see cref="EtcdConfigurationSource"/>.</summary>
    /// <param name="builder">The configuration.</param>
    /// <param name="configureSource">Sets the connection, the keys and other options.</param>
    public static IConfigurationBuilder AddEtcd(this IConfigurationBuilder builder, Action<EtcdConfigurationSource> configureSource)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(configureSource);
        var source = new EtcdConfigurationSource();
        configureSource(source);
        return builder.Add(source);
    }

    /// <summary>Returns the etcd providers of a configuration, also those of chained ones, to check their status or to reload them.</summary>
    /// <example>
    /// <code>
    /// foreach (EtcdConfigurationProvider provider in app.Configuration.GetEtcdProviders())
    ///     await provider.ReloadAsync();
    /// </code>
    /// </example>
    public static IEnumerable<EtcdConfigurationProvider> GetEtcdProviders(this IConfiguration configuration)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        return OtherSources.Flatten(configuration).OfType<EtcdConfigurationProvider>().Distinct();
    }

    /// <summary>Reads several related settings at a single revision of etcd. <paramref name="read"/> must read them on the calling thread.</summary>
    /// <remarks>With <c>builder.AddEtcdConfiguration</c>, options are always bound in this way.</remarks>
    /// <example>
    /// <code>
    /// (string? host, string? port) = root.ReadAtOneRevision(c => (c["Database:Host"], c["Database:Port"]));
    /// </code>
    /// </example>
    public static T ReadAtOneRevision<T>(this IConfigurationRoot configuration, Func<IConfiguration, T> read)
    {
        ArgumentNullException.ThrowIfNull(configuration);
        ArgumentNullException.ThrowIfNull(read);
        using ReadScope? scope = ReadScope.Current is null ? new ReadScope(null) : null;
        return read(configuration);
    }
}
