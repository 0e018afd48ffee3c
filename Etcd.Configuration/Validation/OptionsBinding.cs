using System.Collections.Concurrent;
using System.Diagnostics;
using Etcd.Configuration.Reloading;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Etcd.Configuration.Validation;

/// <summary>The creation of one options instance. While it runs, configuration reads are attributed to that instance.</summary>
internal sealed class OptionsBinding(OptionsName instance, SettingReader settingReader)
{
    // Not thread-static: no hook runs if binding throws, and the thread's later work must not count as this binding.
    private static readonly AsyncLocal<OptionsBinding?> Innermost = new();

    private readonly int _thread = Environment.CurrentManagedThreadId;
    private OptionsBinding? _outer;
    private object? _options;

    /// <summary>The binding that runs on this thread, if any.</summary>
    public static OptionsBinding? Current =>
        Innermost.Value is { _options: not null } binding && binding._thread == Environment.CurrentManagedThreadId ? binding : null;

    public OptionsName Instance => instance;

    public SettingReader SettingReader => settingReader;

    /// <summary>
    /// Ends a binding, since validators run after all other steps. Register it only after the application's own services, whose
    /// <c>TryAdd</c> of an open generic validator would otherwise be skipped.
    /// </summary>
    public static ServiceDescriptor EndHook { get; } = ServiceDescriptor.Singleton(typeof(IValidateOptions<>), typeof(End<>));

    public static void AddTo(IServiceCollection registrations) =>
        registrations.Insert(0, ServiceDescriptor.Transient(typeof(IConfigureOptions<>), typeof(Begin<>)));

    /// <summary>Adds the end hook to a factory's validators, for hosts in which <see cref="EndHook"/> cannot be registered.</summary>
    public static IEnumerable<IValidateOptions<T>> WithEndHook<T>(IEnumerable<IValidateOptions<T>> validators)
        where T : class => validators.FirstOrDefault() is End<T> ? validators : validators.Prepend(new End<T>());

    public static bool IsHook(object validator) => validator.GetType().DeclaringType == typeof(OptionsBinding);

    // Only the stack shows who calls an options factory. The nearest cache counts, because options may depend on other options.
    private static ReaderKind FindCaller()
    {
        string[] callers =
        [
            .. new StackTrace(fNeedFileInfo: false).GetFrames().Select(static frame => DiagnosticMethodInfo.Create(frame)?.DeclaringTypeName ?? "")
                .SkipWhile(static type => Has(type, nameof(OptionsBinding)) || Has(type, "OptionsFactory")),
        ];

        // In optimized code, tail calls leave only the Lazy of a monitor's cache.
        if (callers is ["System.Lazy`1", ..])
            return ReaderKind.Monitor;
        return Array.Find(callers, static type => Has(type, "Microsoft.Extensions.Options.") || Has(type, nameof(OptionsCaches))) switch
        {
            { } cache when Has(cache, "Unnamed") => ReaderKind.Options,

            // A configure step or factory of other options is not a cache. If one is nearest, the cache in between was inlined.
            { } cache when !Has(cache, "Configure") && !Has(cache, "OptionsFactory") => ReaderKind.Monitor,
            _ => ReaderKind.Factory,
        };

        static bool Has(string type, string part) => type.Contains(part, StringComparison.Ordinal);
    }

    /// <summary>
    /// Begins a binding. It is transient like the factory, so each cache has its own instance, and the stack is inspected once per
    /// singleton instead of once per request.
    /// </summary>
    private sealed class Begin<T>(IServiceProvider services, HostValidation validation) : IConfigureNamedOptions<T>
        where T : class
    {
        // A monitor may have a name for each tenant.
        private const int NamesMax = 1_024;

        private ConcurrentDictionary<string, SettingReader>? _readers;
        private ReaderKind? _kind;

        public void Configure(T options) => Configure(Options.DefaultName, options);

        public void Configure(string? name, T options)
        {
            var instance = new OptionsName(typeof(T), name ?? Options.DefaultName);
            if (!validation.SeesBindingsEnd)
            {
                Innermost.Value = ValidationScope.IsRunning ? null : new OptionsBinding(instance, SettingReader.Of(ReaderKind.Factory)) { _options = options };
                return;
            }

            // An open binding of the same type has thrown, and this one repeats it.
            OptionsBinding? outer = Current is { _options: T } failed ? failed._outer : Current;
            SettingReader settingReader = ReaderOf(instance.Name);
            if (settingReader.Kind != ReaderKind.Snapshot || !ValidationScope.IsRunning || Current is not null)
                Innermost.Value = new OptionsBinding(instance, settingReader) { _options = options, _outer = outer };
        }

        private SettingReader ReaderOf(string name)
        {
            // With validation, the options caches keep nothing from a validation scope, and IOptions keeps nothing from an overlay.
            ReaderKind kind = validation.Rejects && ValidationScope.IsRunning ? ReaderKind.Snapshot
                : _kind ??= validation.IsRoot(services) ? FindCaller() : ReaderKind.Snapshot;
            if (kind == ReaderKind.Options && validation is { Rejects: true, HasOverlay: true })
                kind = ReaderKind.Snapshot;
            if (kind is ReaderKind.Snapshot or ReaderKind.Factory)
                return SettingReader.Of(kind);

            ConcurrentDictionary<string, SettingReader> readers = LazyInitializer.EnsureInitialized(ref _readers, static () => new(concurrencyLevel: 1, capacity: 1));
            if (!readers.TryGetValue(name, out SettingReader? settingReader) && readers.Count >= NamesMax)
                return SettingReader.Of(ReaderKind.Factory);
            settingReader ??= readers.GetOrAdd(name, new SettingReader(kind, typeof(T)));
            settingReader.CreatedAt = SettingsVersion.Current;
            return settingReader;
        }
    }

    private sealed class End<T> : IValidateOptions<T>
        where T : class
    {
        public ValidateOptionsResult Validate(string? name, T options)
        {
            OptionsBinding? binding = Innermost.Value;
            while (binding is not null && binding._options != options)
                binding = binding._outer;
            if (binding is not null)
                (binding._options, Innermost.Value) = (null, binding._outer);
            return ValidateOptionsResult.Skip;
        }
    }
}
