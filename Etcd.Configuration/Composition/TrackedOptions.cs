using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Etcd.Configuration.Tracking;
using Etcd.Configuration.Validation;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Etcd.Configuration.Composition;

/// <summary>
/// Replaces .NET's options services with equivalents that build each instance in a <see cref="ReadScope"/>, so that it has one revision
/// and its reads are known. They keep nothing of a revision that is only being validated, because a validator may read other options.
/// </summary>
internal static class TrackedOptions
{
    private const DynamicallyAccessedMemberTypes Constructor = DynamicallyAccessedMemberTypes.PublicParameterlessConstructor;

    public static void AddTo(IServiceCollection registrations)
    {
        ReplaceDefault(registrations.AddOptions(), ServiceDescriptor.Transient(typeof(IOptionsFactory<>), typeof(Factory<>)));
        ReplaceDefault(registrations, ServiceDescriptor.Singleton(typeof(IOptions<>), typeof(Unnamed<>)));
        ReplaceDefault(registrations, ServiceDescriptor.Singleton(typeof(IOptionsMonitorCache<>), typeof(MonitorCache<>)));
        ReplaceDefault(registrations, ServiceDescriptor.Scoped(typeof(IOptionsSnapshot<>), typeof(Snapshot<>)));
    }

    private static void ReplaceDefault(IServiceCollection registrations, ServiceDescriptor replacement)
    {
        for (int i = 0; i < registrations.Count; i++)
        {
            if (registrations[i].ServiceType == replacement.ServiceType && registrations[i].ImplementationType?.Assembly == typeof(Options).Assembly)
                registrations[i] = replacement;
        }
    }

    private static T Build<T>(HostConnection host, ReaderKind kind, string name, Func<T> create)
    {
        host.BeforeBuilding(typeof(T));
        using var scope = new ReadScope(new(ValidationScope.IsRunning ? ReaderKind.Validation : kind, new(typeof(T), name)));
        T options = create();
        scope.OnBuilt();
        return options;
    }

    private sealed class Factory<[DynamicallyAccessedMembers(Constructor)] T>(
        HostConnection host, IEnumerable<IConfigureOptions<T>> setups,
        IEnumerable<IPostConfigureOptions<T>> postSetups, IEnumerable<IValidateOptions<T>> validators)
        : IOptionsFactory<T>
        where T : class
    {
        private readonly OptionsFactory<T> _inner =
            new(setups, postSetups, validators.Select(static v => v is IAsyncValidateOptions<T> a ? new Awaited<T>(a) : v));

        // The services below have already begun the scope. They may also be calling a factory of the application.
        public T Create(string name) => ReadScope.Current?.Reader?.Options is { } building && building.Type == typeof(T) && building.Name == name
            ? _inner.Create(name)
            : Build(host, ReaderKind.Factory, name, () => _inner.Create(name));
    }

    /// <summary>.NET calls <c>ValidateAsync</c> only at startup, and only with its own services. A request's options must not wait for it.</summary>
    private sealed class Awaited<T>(IAsyncValidateOptions<T> validator) : IValidateOptions<T>
        where T : class
    {
        public ValidateOptionsResult Validate(string? name, T options) => ReadScope.Current?.Reader?.Kind == ReaderKind.Snapshot
            ? validator.Validate(name, options)
            : AsyncValidation.Run(cancellation => validator.ValidateAsync(name, options, cancellation));
    }

    private sealed class Unnamed<[DynamicallyAccessedMembers(Constructor)] T>(HostConnection host, IOptionsFactory<T> factory) : IOptions<T>
        where T : class
    {
        private readonly Lock _gate = new();
        private volatile Entry? _entry;

        // A validation scope also uses a cached instance, because the application's validators will see it too. An instance created
        // from a rollout's candidate is not cached, because the candidate may be withdrawn.
        public T Value => Cached ?? (ValidationScope.IsRunning || host.HasOverlay ? Create(ReaderKind.Factory) : CreateOnce());

        private T? Cached => _entry is { } entry && entry.Fallbacks == host.Fallbacks ? entry.Instance : null;

        private T Create(ReaderKind kind) => Build(host, kind, Options.DefaultName, () => factory.Create(Options.DefaultName));

        private T CreateOnce()
        {
            lock (_gate)
            {
                if (Cached is { } cached)
                    return cached;
                T instance = Create(ReaderKind.Options);
                _entry = host.HasOverlay ? null : new Entry(instance, host.Fallbacks);
                return instance;
            }
        }

        private sealed record Entry(T Instance, int Fallbacks);
    }

    private sealed class Snapshot<[DynamicallyAccessedMembers(Constructor)] T>(HostConnection host, IOptionsFactory<T> factory)
        : OptionsManager<T>(new SnapshotFactory<T>(host, factory))
        where T : class;

    private sealed class SnapshotFactory<[DynamicallyAccessedMembers(Constructor)] T>(HostConnection host, IOptionsFactory<T> factory)
        : IOptionsFactory<T>
        where T : class
    {
        public T Create(string name) => Build(host, ReaderKind.Snapshot, name, () => factory.Create(name));
    }

    private sealed class MonitorCache<[DynamicallyAccessedMembers(Constructor)] T>(HostConnection host) : IOptionsMonitorCache<T>
        where T : class
    {
        private readonly ConcurrentDictionary<string, Lazy<T>> _instances = new(concurrencyLevel: 1, capacity: 1);

        public T GetOrAdd(string? name, Func<T> createOptions)
        {
            name ??= Options.DefaultName;
            return ValidationScope.IsRunning
                ? createOptions()
                : (_instances.TryGetValue(name, out Lazy<T>? known) ? known : Add(name, createOptions)).Value;
        }

        public bool TryAdd(string? name, T options) => _instances.TryAdd(name ?? Options.DefaultName, new(options));

        public bool TryRemove(string? name)
        {
            host.OnDropped(new(ReaderKind.Monitor, new(typeof(T), name ??= Options.DefaultName)));
            return _instances.TryRemove(name, out _);
        }

        public void Clear()
        {
            foreach (string name in _instances.Keys)
                TryRemove(name);
        }

        private Lazy<T> Add(string name, Func<T> create) =>
            _instances.GetOrAdd(name, new Lazy<T>(() => Build(host, ReaderKind.Monitor, name, create)));
    }
}
