using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Options;

namespace Etcd.Client.Hosting;

/// <summary>Registers what elections, schedules and partitions have in common.</summary>
internal static class WorkRegistration
{
    public static void AddOptions<[DynamicallyAccessedMembers(DynamicallyAccessedMemberTypes.PublicParameterlessConstructor)] TOptions>(
        IServiceCollection services, string name, Action<TOptions>? configure)
        where TOptions : class, ISessionOptions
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
        where TService : SessionService, TView
    {
        if (services.FirstOrDefault(s => s.ServiceType == typeof(Definition<TView>) && Equals(s.ServiceKey, name)) is { } earlier)
        {
            string known = ((Definition<TView>)earlier.KeyedImplementationInstance!).Text;
            return known == definition ? false : throw new InvalidOperationException($"'{name}' is added twice: as {known}, and as {definition}.");
        }

        services.AddKeyedSingleton(name, new Definition<TView>(definition));
        services.TryAddSingleton<SharedLease.Pool>();
        services.AddKeyedSingleton(name, (provider, _) => create(provider));
        services.AddKeyedSingleton<TView>(name, (provider, _) => Find(provider));
        // A container resolves the last registration, which must be the one that was added first.
        services.Insert(services.TakeWhile(static s => s.ServiceType != typeof(TView)).Count(), ServiceDescriptor.Singleton<TView>(Find));
        services.AddSingleton<IHostedService>(Find);
        // Report Degraded, because all instances see the same problem. Unhealthy would take them all out of their load balancer.
        services.AddHealthChecks().Add(new HealthCheckRegistration($"{healthCheck}_{name}", Find, HealthStatus.Degraded, tags: null));
        return true;

        TService Find(IServiceProvider provider) => provider.GetRequiredKeyedService<TService>(name);
    }

    private sealed record Definition<TView>(string Text);

    private sealed class Validator<TOptions> : IValidateOptions<TOptions>
        where TOptions : class, ISessionOptions
    {
        public ValidateOptionsResult Validate(string? name, TOptions options) =>
            FindProblems(options).Select(problem => $"{typeof(TOptions).Name} of '{name}': {problem}").ToArray() is [_, ..] problems
                ? ValidateOptionsResult.Fail(problems)
                : ValidateOptionsResult.Success;

        private static IEnumerable<string> FindProblems(TOptions options) =>
            options.StartupWait is { Ticks: < 0 or > TimeSpan.TicksPerDay } wait && wait != Timeout.InfiniteTimeSpan
                ? options.FindProblems().Append("StartupWait must be between zero and a day, or infinite.")
                : options.FindProblems();
    }
}
