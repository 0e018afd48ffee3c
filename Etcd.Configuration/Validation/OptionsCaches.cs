using System.Diagnostics.CodeAnalysis;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Etcd.Configuration.Validation;

/// <summary>
/// With validation, replaces .NET's two singleton options caches, and their factory. A validator may read other options, and those must not keep the
/// values of a rejected revision.
/// </summary>
internal static class OptionsCaches
{
    private const DynamicallyAccessedMemberTypes Constructor = DynamicallyAccessedMemberTypes.PublicParameterlessConstructor;

    public static void AddTo(IServiceCollection registrations)
    {
        AddFactoryTo(registrations);
        ReplaceDefault(registrations, ServiceDescriptor.Singleton(typeof(IOptions<>), typeof(Unnamed<>)));
        ReplaceDefault(registrations, ServiceDescriptor.Singleton(typeof(IOptionsMonitorCache<>), typeof(Monitored<>)));
    }

    public static void AddFactoryTo(IServiceCollection registrations) =>
        ReplaceDefault(registrations.AddOptions(), ServiceDescriptor.Transient(typeof(IOptionsFactory<>), typeof(Synchronous<>)));

    public static bool HasOurFactory(IServiceCollection registrations) =>
        registrations.LastOrDefault(static r => r.ServiceType == typeof(IOptionsFactory<>))?.ImplementationType == typeof(Synchronous<>);

    private static void ReplaceDefault(IServiceCollection registrations, ServiceDescriptor replacement)
    {
        for (int i = 0; i < registrations.Count; i++)
        {
            if (registrations[i].ServiceType == replacement.ServiceType && registrations[i].ImplementationType?.Assembly == typeof(Options).Assembly)
                registrations[i] = replacement;
        }
    }

    private sealed class Unnamed<[DynamicallyAccessedMembers(Constructor)] T>(IOptionsFactory<T> factory, HostValidation validation) : IOptions<T>
        where T : class
    {
        private readonly Lock _gate = new();
        private volatile Entry? _entry;

        // A validation scope also uses a cached instance, because the application's validators will see it too. An instance created
        // from a rollout's candidate is not cached, because the candidate may be withdrawn.
        public T Value => Cached ?? (ValidationScope.IsRunning || validation.HasOverlay ? factory.Create(Options.DefaultName) : CreateOnce());

        private T? Cached => _entry is { } entry && entry.Fallbacks == validation.Fallbacks ? entry.Instance : null;

        private T CreateOnce()
        {
            lock (_gate)
                return Cached ?? (_entry = new Entry(factory.Create(Options.DefaultName), validation.Fallbacks)).Instance;
        }

        private sealed record Entry(T Instance, int Fallbacks);
    }

    /// <summary>
    /// An options factory that validates synchronously. With .NET's own factory, .NET 11's ValidateOnStart checks attributes
    /// asynchronously, and then refuses any IOptions implementation but its own. With a derived factory it validates synchronously,
    /// as every reload does.
    /// </summary>
    private sealed class Synchronous<[DynamicallyAccessedMembers(Constructor)] T>(
        IEnumerable<IConfigureOptions<T>> setups, IEnumerable<IPostConfigureOptions<T>> postSetups, IEnumerable<IValidateOptions<T>> validators)
        : OptionsFactory<T>(setups, postSetups, OptionsBinding.WithEndHook(validators))
        where T : class;

    private sealed class Monitored<[DynamicallyAccessedMembers(Constructor)] T> : OptionsCache<T>
        where T : class
    {
        public override T GetOrAdd(string? name, Func<T> createOptions) => ValidationScope.IsRunning ? createOptions() : base.GetOrAdd(name, createOptions);
    }
}
