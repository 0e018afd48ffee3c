using Etcd.Configuration.Mapping;
using Etcd.Configuration.Parsing;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Validation;

/// <summary>
/// A scope in which candidate settings replace a provider's settings on one thread. Binding and validation are synchronous, so
/// the application's own code runs against the candidate, merged with all other sources, while every other thread still sees
/// the current settings.
/// </summary>
internal sealed class ValidationScope : ConfigurationProvider
{
    [ThreadStatic]
    private static ValidationScope? _current;

    private readonly IConfigurationProvider _provider;
    private readonly HashSet<string> _read = new(StringComparer.OrdinalIgnoreCase);
    private readonly HashSet<string> _listed = new(StringComparer.OrdinalIgnoreCase);
    private readonly Lock _gate = new();
    private int _creations;
    private bool _isAbandoned;

    public ValidationScope(IConfigurationProvider provider, SettingsSnapshot candidate)
    {
        _provider = provider;
        Data = candidate.Values;
    }

    public static bool IsRunning => _current is not null;

    public IDictionary<string, string?> Settings => Data;

    /// <summary>The setting that was read last.</summary>
    public string? LastRead { get; private set; }

    /// <summary>Returns the validation scope that replaces a provider's settings on this thread, if any.</summary>
    public static ValidationScope? Of(IConfigurationProvider provider) => _current is { } validationScope && validationScope._provider == provider ? validationScope : null;

    /// <summary>
    /// Abandons the current scope if the options under validation create other options. It is for applications that keep .NET's
    /// options caches, which would cache those with the candidate's values. The outcome of the validation is then unknown.
    /// </summary>
    public static void AbandonIfNested(Func<IConfigurationProvider, IDictionary<string, string?>, bool> isInUse)
    {
        if (_current is { } validationScope && ++validationScope._creations > 1 && !isInUse(validationScope._provider, validationScope.Data))
            (validationScope._isAbandoned, _current) = (true, null);
    }

    /// <summary>Creates options from the candidate, and returns the failures; empty if there are no failures.</summary>
    public static IEnumerable<OptionsFailure> Run(
        IConfigurationProvider provider, SettingsSnapshot candidate, Type options, IReadOnlyList<object> validators, Action create)
    {
        var validationScope = new ValidationScope(provider, candidate);
        using var dropped = new DroppedValueDetector(validationScope);
        try
        {
            validationScope.Within(() =>
            {
                create();
                return true;
            });
            return validationScope._isAbandoned ? [Unknown()] : dropped.AsFailures(options, candidate);
        }
        catch (Exception e) when (e is not ObjectDisposedException)
        {
            return [validationScope._isAbandoned ? Unknown() : new(options.Name, e, ValidationMessages.Describe(e, validators), candidate, validationScope.Consulted)];
        }

        OptionsFailure Unknown() => new(options.Name, new NotSupportedException(), "", candidate, static _ => false) { IsUnknown = true };
    }

    /// <summary>A configuration with the candidate in place of the provider's settings, which works on any thread.</summary>
    public IConfiguration View(IConfiguration whole) => new ConfigurationRoot([new Whole(this, whole)]);

    public override bool TryGet(string key, out string? value)
    {
        _read.Add(LastRead = key);
        return base.TryGet(key, out value);
    }

    public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath)
    {
        _listed.Add(parentPath ?? "");
        return base.GetChildKeys(earlierKeys, parentPath);
    }

    /// <summary>
    /// Whether the outcome depends on a setting. A removed list element is never read, so it counts if its section was listed.
    /// </summary>
    public bool Consulted(string name)
    {
        lock (_gate)
            return _read.Contains(name) || (!Data.ContainsKey(name) && IsListed(name));
    }

    /// <summary>The settings with a value that were then searched for children, and have none.</summary>
    public IEnumerable<string> ValuesTakenForSections() => _listed.Where(name => _read.Contains(name)
        && Data.TryGetValue(name, out string? value) && !string.IsNullOrEmpty(value) && !Data.Keys.Any(other => SettingName.Below(name, other) is not null));

    /// <summary>Whether a setting is in a section that was listed.</summary>
    public bool IsListed(string name) => _listed.Any(section => section.Length == 0 || SettingName.Below(section, name) is not null);

    private T Within<T>(Func<T> read)
    {
        lock (_gate)
        {
            ValidationScope? outer = _current;
            _current = this;
            try
            {
                return read();
            }
            finally
            {
                _current = outer;
            }
        }
    }

    private sealed class Whole(ValidationScope validationScope, IConfiguration whole) : ConfigurationProvider
    {
        public override bool TryGet(string key, out string? value) => (value = validationScope.Within(() => whole[key])) is not null;

        public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath) =>
            validationScope.Within(() => (parentPath is null ? whole : whole.GetSection(parentPath)).GetChildren().Select(static child => child.Key).ToList());

        public override void Set(string key, string? value) => throw new NotSupportedException("A candidate configuration is read-only.");
    }
}
