using System.Diagnostics;
using Etcd.Configuration.Validation;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Etcd.Configuration.Effects;

/// <summary>The creation of an options instance, which tells whose reads these are. It only adds hooks, and replaces none of .NET's services.</summary>
internal sealed class OptionsBinding
{
    // Not thread-static: no hook runs if binding throws, and the thread's later work must not count as this binding.
    private static readonly AsyncLocal<OptionsBinding?> Innermost = new();

    private readonly int _thread = Environment.CurrentManagedThreadId;
    private OptionsBinding? _outer;
    private object? _options;

    /// <summary>The binding that runs on this thread, if any.</summary>
    public static OptionsBinding? Current =>
        Innermost.Value is { _options: not null } binding && binding._thread == Environment.CurrentManagedThreadId ? binding : null;

    /// <summary>The options type if <c>IOptions</c> keeps this instance for good; otherwise null.</summary>
    public Type? Keeper { get; private init; }

    public static void AddTo(IServiceCollection registrations)
    {
        registrations.Insert(0, ServiceDescriptor.Transient(typeof(IConfigureOptions<>), typeof(Begin<>)));
        // Validators run after all other steps.
        registrations.Insert(0, ServiceDescriptor.Singleton(typeof(IValidateOptions<>), typeof(End<>)));
    }

    public static bool IsHook(object validator) => validator.GetType().DeclaringType == typeof(OptionsBinding);

    // Nothing else tells who calls a factory. The nearest cache counts, since options may depend on other options.
    private static bool IsCalledByIOptions() => new StackTrace(fNeedFileInfo: false).GetFrames()
        .Select(static frame => DiagnosticMethodInfo.Create(frame)?.DeclaringTypeName ?? "")
        .Where(static type => type.StartsWith("Microsoft.Extensions.Options.", StringComparison.Ordinal) || type.Contains(nameof(OptionsCaches), StringComparison.Ordinal))
        .FirstOrDefault(static type => !type.Contains("OptionsFactory", StringComparison.Ordinal))
        ?.Contains("Unnamed", StringComparison.Ordinal) == true;

    /// <summary>Transient like the factory, so each cache has its own, and the stack is inspected once for each singleton and never per request.</summary>
    private sealed class Begin<T>(IServiceProvider services, OptionsValidation validation) : IConfigureNamedOptions<T>
        where T : class
    {
        private bool? _isForIOptions;

        public void Configure(string? name, T options) => Configure(options);

        public void Configure(T options)
        {
            bool isKept = _isForIOptions is not false && validation.IsRoot(services) && validation.KeepsOptions && (_isForIOptions ??= IsCalledByIOptions());
            // An open binding of the same type has thrown, and this one repeats it.
            OptionsBinding? outer = Current is { _options: T } failed ? failed._outer : Current;
            if (isKept || !Trial.IsRunning || Current is not null)
                Innermost.Value = new OptionsBinding { _options = options, _outer = outer, Keeper = isKept ? typeof(T) : null };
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
