using System.Diagnostics;
using System.Runtime.CompilerServices;
using Etcd.Configuration.Validation;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Etcd.Configuration.Effects;

/// <summary>The creation of an options instance, which tells whose reads these are.</summary>
internal sealed class OptionsBinding
{
    // Not thread-static: no hook runs if binding throws, and the thread's later work must not count as this binding.
    private static readonly AsyncLocal<OptionsBinding?> Innermost = new();

    private readonly int _thread = Environment.CurrentManagedThreadId;
    private OptionsBinding? _outer;
    private object? _options;

    /// <summary>Stands for a factory's caller that the stack does not show: the application itself, or a cache without stack trace data.</summary>
    public static Type UnknownKeeper => typeof(void);

    /// <summary>The binding that runs on this thread, if any.</summary>
    public static OptionsBinding? Current =>
        Innermost.Value is { _options: not null } binding && binding._thread == Environment.CurrentManagedThreadId ? binding : null;

    /// <summary>The options type if <c>IOptions</c> keeps this instance for good, <see cref="UnknownKeeper"/> if something may, and otherwise null.</summary>
    public Type? Keeper { get; private init; }

    /// <summary>
    /// Ends a binding, since validators run after all other steps. Register it only after the application's own services, whose
    /// <c>TryAdd</c> of an open generic validator would otherwise be skipped.
    /// </summary>
    public static ServiceDescriptor EndHook { get; } = ServiceDescriptor.Singleton(typeof(IValidateOptions<>), typeof(End<>));

    public static void AddTo(IServiceCollection registrations) =>
        registrations.Insert(0, ServiceDescriptor.Transient(typeof(IConfigureOptions<>), typeof(Begin<>)));

    /// <summary>For a factory, where nothing can register <see cref="EndHook"/>.</summary>
    public static IEnumerable<IValidateOptions<T>> WithEndHook<T>(IEnumerable<IValidateOptions<T>> validators)
        where T : class => validators.FirstOrDefault() is End<T> ? validators : validators.Prepend(new End<T>());

    public static bool IsHook(object validator) => validator.GetType().DeclaringType == typeof(OptionsBinding);

    // Nothing else tells who calls a factory. The nearest cache counts, since options may depend on other options.
    private static Type? FindKeeper(Type options)
    {
        string[] callers =
        [
            .. new StackTrace(fNeedFileInfo: false).GetFrames().Select(static frame => DiagnosticMethodInfo.Create(frame)?.DeclaringTypeName ?? "")
                .SkipWhile(static type => Has(type, nameof(OptionsBinding)) || Has(type, "OptionsFactory")),
        ];
        // In optimized code, tail calls leave only the Lazy of a monitor's cache.
        if (callers is ["System.Lazy`1", ..])
            return null;
        return Array.Find(callers, static type => Has(type, "Microsoft.Extensions.Options.") || Has(type, nameof(OptionsCaches))) switch
        {
            { } cache when Has(cache, "Unnamed") => options,
            // A step of other options is no cache: the one in between was inlined.
            { } cache when !Has(cache, "Configure") && !Has(cache, "OptionsFactory") => null,
            _ => UnknownKeeper,
        };

        static bool Has(string type, string part) => type.Contains(part, StringComparison.Ordinal);
    }

    /// <summary>Transient like the factory, so each cache has its own, and the stack is inspected once for each singleton and never per request.</summary>
    private sealed class Begin<T>(IServiceProvider services, OptionsValidation validation) : IConfigureNamedOptions<T>
        where T : class
    {
        private StrongBox<Type?>? _keeper;

        public void Configure(string? name, T options) => Configure(options);

        public void Configure(T options)
        {
            if (!validation.SeesBindingsEnd)
            {
                Innermost.Value = Trial.IsRunning ? null : new OptionsBinding { _options = options, Keeper = UnknownKeeper };
                return;
            }

            bool mayBeKept = _keeper is not { Value: null } && validation.IsRoot(services) && validation.KeepsOptions;
            Type? keeper = mayBeKept ? (_keeper ??= new(FindKeeper(typeof(T)))).Value : null;
            // An open binding of the same type has thrown, and this one repeats it.
            OptionsBinding? outer = Current is { _options: T } failed ? failed._outer : Current;
            if (keeper is not null || !Trial.IsRunning || Current is not null)
                Innermost.Value = new OptionsBinding { _options = options, _outer = outer, Keeper = keeper };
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
