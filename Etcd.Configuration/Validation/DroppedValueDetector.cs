using System.Runtime.ExceptionServices;
using Etcd.Configuration.Mapping;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Validation;

/// <summary>
/// Notices the list elements and dictionary values that .NET's binder drops on this thread. The binder catches their exceptions unless
/// <c>ErrorOnUnknownConfiguration</c> is set, which would also refuse every unknown name. So they are observed as they are thrown.
/// </summary>
internal sealed class DroppedValueDetector : IDisposable
{
    private readonly int _thread = Environment.CurrentManagedThreadId;
    private readonly ValidationScope _validationScope;
    private readonly List<(Exception Error, string? Name)> _thrown = [];

    public DroppedValueDetector(ValidationScope validationScope)
    {
        _validationScope = validationScope;
        AppDomain.CurrentDomain.FirstChanceException += OnException;
    }

    /// <summary>Returns the dropped values as failures. Use it for options that were created despite the exceptions.</summary>
    public IEnumerable<OptionsFailure> AsFailures(Type options, SettingsSnapshot candidate)
    {
        OptionsFailure Dropped(Exception error, string rule, Func<string, bool> consulted) =>
            new(options.Name, error, rule, candidate, consulted) { IsAdvisory = true };
        OptionsFailure Misshapen(string name, string rule) => Dropped(new FormatException(name), rule, IsNamed(name));

        return
        [
            .. _thrown.Select(thrown => thrown.Name is { } name
                ? Dropped(thrown.Error, $"the element would be dropped: {ValidationMessages.Describe(thrown.Error, [])}", IsNamed(name))
                : Dropped(thrown.Error, "an element cannot be created, and would be dropped.", _validationScope.IsListed)),
            // The binder skips a single value in the place of a collection without any exception.
            .. _validationScope.ValuesTakenForSections()
                .Where(name => ValidationMessages.HasCollection(options, ConfigurationPath.GetSectionKey(name)))
                .Select(name => Misshapen(name, "a list or a dictionary is needed, and a single value would be dropped.")),
            // It takes a list in the place of a number for 0.
            .. _validationScope.ListsRead()
                .Where(name => ValidationMessages.HasOnlySingleValue(options, ConfigurationPath.GetSectionKey(name)))
                .Select(name => Misshapen(name, "a single value is needed, and a list would be dropped.")),
        ];
    }

    public void Dispose() => AppDomain.CurrentDomain.FirstChanceException -= OnException;

    private static Func<string, bool> IsNamed(string name) => other => other.Equals(name, StringComparison.OrdinalIgnoreCase);

    private void OnException(object? sender, FirstChanceExceptionEventArgs thrown)
    {
        if (Environment.CurrentManagedThreadId != _thread || thrown.Exception is not InvalidOperationException error)
            return;
        if (ValidationMessages.IsConversion(error))
            _thrown.Add((error, _validationScope.LastRead));
        else if (error.Message.StartsWith("Cannot create instance of type", StringComparison.Ordinal))
            _thrown.Add((error, null));
    }
}
