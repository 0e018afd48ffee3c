using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Hosting;

namespace Etcd.Client.Hosting;

/// <summary>Adds the services that run on the leader of an election; see <c>AddEtcdLeaderElection</c>.</summary>
/// <example>
/// <code>
/// builder.Services.AddEtcdLeaderElection("elections/[service]/scheduler").AddHostedService&lt;Scheduler&gt;().AddLeaderService&lt;Cleaner&gt;();
/// </code>
/// </example>
public sealed class EtcdLeaderElectionBuilder
{
    internal EtcdLeaderElectionBuilder(IServiceCollection services, string name)
    {
        Services = services;
        Name = name;
    }

    /// <summary>The application's services.</summary>
    public IServiceCollection Services { get; }

    /// <summary>The election's name.</summary>
    public string Name { get; }

    /// <summary>
    /// Runs a hosted service, such as a <see cref="BackgroundService"/>, on the leader only. Each time this instance wins, the service is created in
    /// a new scope and started. It is stopped before the leadership can be lost. An <see cref="IHostedLifecycleService"/> goes through all its steps
    /// each time. Do not register it elsewhere.
    /// </summary>
    public EtcdLeaderElectionBuilder AddHostedService<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TService>()
        where TService : class, IHostedService
    {
        Services.TryAddScoped<TService>();
        Services.TryAddKeyedScoped<HostedLeaderService>(typeof(TService), static (scope, _) => new HostedLeaderService(scope.GetRequiredService<TService>()));
        Type service = typeof(TService);
        Services.AddKeyedSingleton(Name, new LeaderServiceFactory(service, static scope => Find(scope)));
        if (typeof(TService).IsAssignableTo(typeof(IHostedLifecycleService)))
        {
            Services.AddKeyedSingleton(Name, new LeaderServiceFactory(service, static scope => Find(scope).StepsIn(LeaderPhase.Starting), LeaderPhase.Starting));
            Services.AddKeyedSingleton(Name, new LeaderServiceFactory(service, static scope => Find(scope).StepsIn(LeaderPhase.Started), LeaderPhase.Started));
        }

        return this;

        static HostedLeaderService Find(IServiceProvider scope) => scope.GetRequiredKeyedService<HostedLeaderService>(typeof(TService));
    }

    /// <summary>
    /// Runs a service on the leader only and passes it the leadership. The service is created in a new scope each time this instance wins.
    /// </summary>
    public EtcdLeaderElectionBuilder AddLeaderService<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicConstructors)] TService>()
        where TService : class, ILeaderService
    {
        Services.TryAddScoped<TService>();
        Services.AddKeyedSingleton(Name, new LeaderServiceFactory(typeof(TService), scope => new RunningLeaderService(scope.GetRequiredService<TService>())));
        return this;
    }
}
