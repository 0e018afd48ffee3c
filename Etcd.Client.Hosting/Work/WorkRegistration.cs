using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Etcd.Client.Hosting;

/// <summary>Registers what schedules and partitions have in common.</summary>
internal static class WorkRegistration
{
    public static void AddOptions<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] TOptions>(
        IServiceCollection services, string name, Action<TOptions>? configure)
        where TOptions : EtcdWorkOptions
    {
        services.TryAddEnumerable(ServiceDescriptor.Singleton<IValidateOptions<TOptions>>(new Validator<TOptions>()));
        OptionsBuilder<TOptions> options = services.AddOptions<TOptions>(name).ValidateOnStart();
        if (configure is not null)
            options.Configure(configure);
    }

    /// <returns>False if the same was registered before.</returns>
    /// <exception cref="InvalidOperationException">The name is registered with another definition.</exception>
    public static bool AddService<TView, TService>(
        IServiceCollection services, string name, string definition, string healthCheck, Func<IServiceProvider, TService> create)
        where TView : class
        where TService : WorkService, TView
    {
        if (services.FirstOrDefault(s => s.ServiceType == typeof(Definition<TView>) && Equals(s.ServiceKey, name)) is { } earlier)
        {
            string known = ((Definition<TView>)earlier.KeyedImplementationInstance!).Text;
            return known == definition ? false : throw new InvalidOperationException($"'{name}' is added twice: as {known}, and as {definition}.");
        }

        services.AddKeyedSingleton(name, new Definition<TView>(definition));
        services.AddKeyedSingleton<TView>(name, (provider, _) => create(provider));
        services.TryAddSingleton<TView>(Find);
        services.AddSingleton<IHostedService>(Find);
        // Degraded, because all instances see the same trouble: Unhealthy would take them all out of their load balancer.
        services.AddHealthChecks().Add(new HealthCheckRegistration($"{healthCheck}_{name}", Find, HealthStatus.Degraded, tags: null));
        return true;

        TService Find(IServiceProvider provider) => (TService)provider.GetRequiredKeyedService<TView>(name);
    }

    private sealed record Definition<TView>(string Text);

    private sealed class Validator<TOptions> : IValidateOptions<TOptions>
        where TOptions : EtcdWorkOptions
    {
        public ValidateOptionsResult Validate(string? name, TOptions options) =>
            options.FindProblems().Select(problem => $"{typeof(TOptions).Name} of '{name}': {problem}").ToArray() is [_, ..] problems
                ? ValidateOptionsResult.Fail(problems)
                : ValidateOptionsResult.Success;
    }
}
