using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;

namespace Etcd.Client.Hosting;

/// <summary>Adds the services that run for each partition; see <c>AddEtcdPartitions</c>.</summary>
public sealed class EtcdPartitionsBuilder
{
    internal EtcdPartitionsBuilder(IServiceCollection services, string name) => (Services, Name) = (services, name);

    /// <summary>The application's services.</summary>
    public IServiceCollection Services { get; }

    /// <summary>The group's name.</summary>
    public string Name { get; }

    /// <summary>Runs a service for each partition that this instance owns. It is created in a new scope each time it starts.</summary>
    public EtcdPartitionsBuilder AddPartitionService<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TService>()
        where TService : class, IPartitionService
    {
        Services.TryAddScoped<TService>();
        Services.AddKeyedSingleton(Name, new PartitionServiceType(typeof(TService)));
        return this;
    }
}

/// <summary>A registered <see cref="IPartitionService"/>.</summary>
internal sealed record PartitionServiceType(Type Type);
