using System.Runtime.ExceptionServices;
using Etcd.Configuration.Mapping;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Validation;

/// <summary>
/// Notices the list elements and dictionary entries that .NET's binder drops on this thread. The binder catches their exceptions unless
/// <c>ErrorOnUnknownConfiguration</c> is set, which would also refuse every unknown name. So they are observed as they are thrown.
/// </summary>
internal sealed class DroppedValueDetector : IDisposable
{
    private const string Binder = "Microsoft.Extensions.Configuration.Binder";

    private readonly int _thread = Environment.CurrentManagedThreadId;
    private readonly ValidationScope _validationScope;
    private readonly List<(Exception Error, string? Name)> _thrown = [];

    public DroppedValueDetector(ValidationScope validationScope)
    {
        _validationScope = validationScope;
        AppDomain.CurrentDomain.FirstChanceException += OnException;
    }

    /// <summary>Returns the dropped values as failures. Use it for options that were created despite the exceptions.</summary>
    public IEnumerable<OptionsFailure> AsFailures(Type options, SettingsSnapshot candidate) =>
    [
        .. _thrown.Select(thrown => thrown.Name is { } name
            ? new OptionsFailure(options.Name, thrown.Error, $"the element would be dropped: {ValidationMessages.Describe(thrown.Error, [])}", candidate, IsNamed(name)) { IsAdvisory = true }
            : new OptionsFailure(options.Name, thrown.Error, "an element or a dictionary key does not fit its type, and would be dropped.", candidate, _validationScope.IsListed) { IsAdvisory = true }),
        // The binder skips a single value in the place of a collection without any exception.
        .. _validationScope.ValuesTakenForSections().Where(name => ValidationMessages.HasCollection(options, ConfigurationPath.GetSectionKey(name))).Select(name =>
            new OptionsFailure(options.Name, new FormatException(name), "a list or a dictionary is needed, and a single value would be dropped.", candidate, IsNamed(name)) { IsAdvisory = true }),
    ];

    public void Dispose() => AppDomain.CurrentDomain.FirstChanceException -= OnException;

    private static Func<string, bool> IsNamed(string name) => other => other.Equals(name, StringComparison.OrdinalIgnoreCase);

    /// <summary>
    /// Whether the binder is about to swallow the current exception, as it does for a dictionary's key. A setter or converter of
    /// the application may handle its own exceptions.
    /// </summary>
    private static bool IsCaughtByBinder() => Environment.StackTrace.Split('\n', StringSplitOptions.TrimEntries)
        .FirstOrDefault(static frame => !frame.StartsWith("at System.", StringComparison.Ordinal) && !frame.Contains(nameof(DroppedValueDetector), StringComparison.Ordinal))
        ?.Contains("Microsoft.Extensions.Configuration.ConfigurationBinder.", StringComparison.Ordinal) == true;

    private void OnException(object? sender, FirstChanceExceptionEventArgs thrown)
    {
        if (Environment.CurrentManagedThreadId != _thread)
            return;
        Exception error = thrown.Exception;
        if (error is InvalidOperationException { Source: Binder })
        {
            // The converter's own exceptions were recorded before this wrapper, so remove them.
            for (Exception? cause = error.InnerException; cause is not null; cause = cause.InnerException)
                _thrown.RemoveAll(earlier => earlier.Error == cause);
            _thrown.Add((error, ValidationMessages.IsConversion(error) ? _validationScope.LastRead : null));
        }
        else if (error is FormatException or OverflowException or ArgumentException && IsCaughtByBinder())
        {
            _thrown.Add((error, null));
        }
    }
}
