using Aspire.Hosting.Start;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Aspire.Hosting;

/// <summary>Prepares an application's etcd clusters for tests.</summary>
public static class EtcdTestingBuilderExtensions
{
    /// <summary>
    /// Starts every etcd cluster of the application empty, in a temporary directory and on free ports. A test then leaves the developer's data
    /// alone, and can run beside the AppHost and other tests.
    /// </summary>
    /// <remarks>
    /// It overrides <c>WithDataDirectory</c>, <c>WithClientPort</c>, <c>WithArchive</c> and the key browser's port, whether they are called before
    /// or after it. Members, users, TLS and seeded settings are as declared. It has no effect on publishing.
    /// </remarks>
    /// <typeparam name="T">The builder's type.</typeparam>
    /// <param name="builder">The application, usually from <c>DistributedApplicationTestingBuilder.CreateAsync</c>.</param>
    /// <returns>The application, for chaining.</returns>
    /// <example>
    /// <code>
    /// builder.UseTemporaryEtcd();
    /// </code>
    /// </example>
    public static T UseTemporaryEtcd<T>(this T builder)
        where T : IDistributedApplicationBuilder
    {
        ArgumentNullException.ThrowIfNull(builder);

        builder.Services.TryAddSingleton<TemporaryClusters>();
        return builder;
    }
}
