using Etcd.Configuration.Formats;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Parsing;
using Etcd.Configuration.Tracking;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Validation;

/// <summary>
/// A scope in which candidate settings replace a provider's settings on one thread. Binding and validation are synchronous, so
/// the application's own code runs against the candidate, merged with all other sources, while every other thread still sees
/// the current settings.
/// </summary>
internal sealed class ValidationScope(IConfigurationProvider provider, SettingsSnapshot candidate)
{
    [ThreadStatic]
    private static ValidationScope? _current;

    private readonly IConfigurationProvider _provider = provider;
    private readonly HashSet<string> _read = new(StringComparer.OrdinalIgnoreCase);
    private readonly HashSet<string> _listed = new(StringComparer.OrdinalIgnoreCase);
    private readonly Lock _gate = new();

    public static bool IsRunning => _current is not null;

    public SettingsLookup Candidate { get; } = new(candidate);

    /// <summary>The setting that was read last.</summary>
    public string? LastRead { get; private set; }

    /// <summary>Returns the validation scope that replaces a provider's settings on this thread, if any.</summary>
    public static ValidationScope? Of(IConfigurationProvider provider) =>
        _current is { } validationScope && validationScope._provider == provider ? validationScope : null;

    /// <summary>Creates options from the candidate, and returns the failures; empty if there are no failures.</summary>
    public static IEnumerable<OptionsFailure> Run(
        IConfigurationProvider provider, SettingsSnapshot candidate, OptionsName options, IReadOnlyList<object> validators, Action create)
    {
        var validationScope = new ValidationScope(provider, candidate);
        using var reads = new ReadScope(new(ReaderKind.Validation, options));
        using var dropped = new DroppedValueDetector(validationScope);
        try
        {
            validationScope.Within(() =>
            {
                create();
                return true;
            });
            return dropped.AsFailures(options.Type, candidate);
        }
        catch (Exception e) when (e is not ObjectDisposedException)
        {
            return [new(options.Type.Name, e, ValidationMessages.Describe(e, validators), candidate, validationScope.Consulted)];
        }
    }

    /// <summary>A configuration with the candidate in place of the provider's settings, which works on any thread.</summary>
    public IConfiguration View(IConfiguration whole) => new ConfigurationRoot([new Whole(this, whole)]);

    public void OnRead(string name) => _read.Add(LastRead = name);

    public void OnListed(string? section) => _listed.Add(section ?? "");

    /// <summary>
    /// Whether the outcome depends on a setting. A removed list element is never read, so it counts if its section was listed.
    /// </summary>
    public bool Consulted(string name)
    {
        lock (_gate)
            return _read.Contains(name) || (!candidate.Values.ContainsKey(name) && IsListed(name));
    }

    /// <summary>The settings with a value that were then searched for children.</summary>
    public IEnumerable<string> ValuesTakenForSections() => _listed.Where(name => _read.Contains(name)
        && Candidate.TryGet(name, out string? value) && !string.IsNullOrEmpty(value));

    /// <summary>The whole lists whose own name was read, but none of whose items.</summary>
    public IEnumerable<string> ListsRead() => _read.Where(name =>
        candidate.Values.TryGetValue(name, out string? value) && value is WholeList.WithItems
        && !candidate.Index.ChildrenOf(name).Exists(item => _read.Contains($"{name}:{item}")));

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
            validationScope.Within(
                () => (parentPath is null ? whole : whole.GetSection(parentPath)).GetChildren().Select(static child => child.Key).ToList());

        public override void Set(string key, string? value) => throw new NotSupportedException("A candidate configuration is read-only.");
    }
}
