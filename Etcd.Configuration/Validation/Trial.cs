using Etcd.Configuration.Mapping;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Validation;

/// <summary>
/// Candidate settings that stand in for a provider's on one thread. Binding and validation are synchronous, so the application's own code runs
/// against the candidate, merged with all other sources, while every other thread still sees the current settings.
/// </summary>
internal sealed class Trial : ConfigurationProvider
{
    [ThreadStatic]
    private static Trial? _current;

    private readonly IConfigurationProvider _provider;
    private readonly HashSet<string> _read = new(StringComparer.OrdinalIgnoreCase);
    private readonly HashSet<string> _listed = new(StringComparer.OrdinalIgnoreCase);

    private Trial(IConfigurationProvider provider, SettingsSnapshot candidate)
    {
        _provider = provider;
        Data = candidate.Values;
    }

    public static bool IsRunning => _current is not null;

    public IDictionary<string, string?> Settings => Data;

    /// <summary>Returns the trial that replaces a provider's settings on this thread, if any.</summary>
    public static Trial? Of(IConfigurationProvider provider) => _current is { } trial && trial._provider == provider ? trial : null;

    /// <summary>Creates options from the candidate. Returns null if that succeeds, or fails without consulting the provider.</summary>
    public static OptionsFailure? Run(
        IConfigurationProvider provider, SettingsSnapshot candidate, Type options, IReadOnlyList<object> validators, Action create)
    {
        var trial = new Trial(provider, candidate);
        Trial? outer = _current;
        _current = trial;
        try
        {
            create();
            return null;
        }
        catch (Exception e) when (e is not ObjectDisposedException)
        {
            return trial._read.Count + trial._listed.Count == 0
                ? null
                : new OptionsFailure(options.Name, e, BrokenRule.Describe(e, validators), candidate, trial.Consulted);
        }
        finally
        {
            _current = outer;
        }
    }

    public override bool TryGet(string key, out string? value)
    {
        _read.Add(key);
        return base.TryGet(key, out value);
    }

    public override IEnumerable<string> GetChildKeys(IEnumerable<string> earlierKeys, string? parentPath)
    {
        _listed.Add(parentPath ?? "");
        return base.GetChildKeys(earlierKeys, parentPath);
    }

    // A removed list element is never read, only missed when its section is listed.
    private bool Consulted(string name) => _read.Contains(name)
        || (!Data.ContainsKey(name) && _listed.Any(section => section.Length == 0 || SettingName.Below(section, name) is not null));
}
