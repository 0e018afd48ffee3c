using Etcd.Client.Hosting;
using Microsoft.Extensions.Options;

namespace Microsoft.Extensions.DependencyInjection;

/// <summary>Adds groups of partitions to an application's services.</summary>
public static class EtcdPartitionsExtensions
{
    /// <summary>
    /// Shares numbered partitions evenly among the running instances. Each has at most one owner at a time. Also adds the health check
    /// <c>Etcd.Partitions_NAME</c>, and <see cref="IEtcdPartitions"/> with the name as key; the first group is also available without a key.
    /// </summary>
    /// <param name="services">The application's services.</param>
    /// <param name="name">
    /// The group's name, in which <c>[service]</c> stands for the service's name. Its keys are below <c>partitions/NAME/</c>.
    /// </param>
    /// <param name="count">The number of partitions, at most 4,096. An instance waits while others run with a different count.</param>
    /// <param name="configure">Sets the options; null (the default) to keep the defaults.</param>
    /// <returns>A builder for adding the partition services. The application fails to start unless at least one is added.</returns>
    /// <exception cref="ArgumentException">The name is null or empty.</exception>
    /// <exception cref="ArgumentOutOfRangeException">The count is not between 1 and 4,096.</exception>
    /// <exception cref="InvalidOperationException">The group was already added with other partitions.</exception>
    /// <example>
    /// <code>
    /// builder.AddEtcdClient("etcd");
    /// builder.Services.AddEtcdPartitions("[service]/outbox", 64).AddPartitionService&lt;OutboxSender&gt;();
    /// </code>
    /// </example>
    public static EtcdPartitionsBuilder AddEtcdPartitions(
        this IServiceCollection services, string name, int count, Action<EtcdPartitionOptions>? configure = null) =>
        Add(services, name, () => PartitionSet.Numbered(count), configure);

    /// <summary>Shares named partitions, such as regions, evenly among the running instances.</summary>
    /// <param name="services">The application's services.</param>
    /// <param name="name">
    /// The group's name, in which <c>[service]</c> stands for the service's name. Its keys are below <c>partitions/NAME/</c>.
    /// </param>
    /// <param name="partitions">
    /// Up to 4,096 distinct names of up to 128 bytes, in any order. An instance waits while others run with different names.
    /// </param>
    /// <param name="configure">Sets the options; null (the default) to keep the defaults.</param>
    /// <returns>A builder for adding the partition services. The application fails to start unless at least one is added.</returns>
    /// <exception cref="ArgumentException">
    /// A name is null or empty, a partition name is too long or repeated, or the count is not 1 to 4,096.
    /// </exception>
    /// <exception cref="InvalidOperationException">The group was already added with other partitions.</exception>
    public static EtcdPartitionsBuilder AddEtcdPartitions(
        this IServiceCollection services, string name, IEnumerable<string> partitions, Action<EtcdPartitionOptions>? configure = null) =>
        Add(services, name, () => PartitionSet.Named(partitions), configure);

    private static EtcdPartitionsBuilder Add(
        IServiceCollection services, string name, Func<PartitionSet> create, Action<EtcdPartitionOptions>? configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentException.ThrowIfNullOrEmpty(name);
        PartitionSet set = create();
        WorkRegistration.AddService<IEtcdPartitions, PartitionGroup>(services, name, $"{set.Id} partitions", "Etcd.Partitions", provider =>
            new PartitionGroup(
                ServiceNames.Expand(name, provider),
                set,
                provider.GetKeyedServices<PartitionServiceType>(name),
                provider.GetRequiredService<IOptionsMonitor<EtcdPartitionOptions>>().Get(name),
                provider));
        WorkRegistration.AddOptions(services, name, configure);
        return new EtcdPartitionsBuilder(services, name);
    }
}
