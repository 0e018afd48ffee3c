using Etcd.Client;
using Etcd.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Microsoft.AspNetCore.DataProtection;

/// <summary>Stores the keys of Data Protection in etcd.</summary>
public static class EtcdDataProtectionBuilderExtensions
{
    private const string DefaultPrefix = "DataProtection-Keys/";

    /// <summary>Stores the keys in etcd, with the client that <c>AddEtcdClient</c> registers.</summary>
    /// <param name="builder">The builder.</param>
    /// <param name="prefix">The prefix of the keys in etcd. Applications that share it share their keys.</param>
    /// <exception cref="ArgumentException">The prefix contains <c>[service]</c>, which is not expanded here.</exception>
    /// <example>
    /// <code>
    /// services.AddEtcdClient("http://localhost:2379");
    /// services.AddDataProtection().SetApplicationName("shop").PersistKeysToEtcd();
    /// </code>
    /// </example>
    public static IDataProtectionBuilder PersistKeysToEtcd(this IDataProtectionBuilder builder, string prefix = DefaultPrefix) =>
        builder.PersistKeysToEtcd(provider => provider.GetRequiredService<IEtcdClient>(), prefix);

    /// <inheritdoc cref="PersistKeysToEtcd(IDataProtectionBuilder, string)" path="/*[not(self::param)]"/>
    /// <summary>Stores the keys in etcd.</summary>
    /// <param name="builder">The builder.</param>
    /// <param name="client">Chooses the client, such as a keyed one.</param>
    /// <param name="prefix">The prefix of the keys in etcd. Applications that share it share their keys.</param>
    public static IDataProtectionBuilder PersistKeysToEtcd(
        this IDataProtectionBuilder builder, Func<IServiceProvider, IEtcdClient> client, string prefix = DefaultPrefix)
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentNullException.ThrowIfNull(client);
        ArgumentException.ThrowIfNullOrEmpty(prefix);
        string literal = WorkNames.Literal(prefix);
        builder.Services.AddSingleton<IConfigureOptions<KeyManagementOptions>>(provider => new ConfigureOptions<KeyManagementOptions>(
            options => options.XmlRepository = new EtcdXmlRepository(client(provider), literal)));
        return builder;
    }
}
