using Etcd.Configuration.Mapping;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Validation;

/// <summary>Options that failed to bind or validate.</summary>
/// <param name="options">The name of the options type.</param>
/// <param name="error">The exception, whose message may quote values.</param>
/// <param name="rule">The rule that failed, without values.</param>
/// <param name="settings">The settings that the options were created from.</param>
/// <param name="consulted">Whether the options depend on a setting.</param>
internal sealed class OptionsFailure(string options, Exception error, string rule, SettingsSnapshot settings, Func<string, bool> consulted)
{
    private const int KeysNamedMax = 5;

    /// <summary>Whether the application can run with this fault. It rejects a change, but does not fail a start.</summary>
    public bool IsAdvisory { get; init; }

    /// <summary>Whether the options read any setting from etcd.</summary>
    public bool InvolvesEtcd => settings.Values.Keys.Any(consulted);

    private (string Options, string Message) Identity => (options, error.Message);

    /// <summary>Whether the error is about a setting from etcd, so that the options do not just fail anyway.</summary>
    public bool NamesEtcd => settings.Values.Keys.Where(consulted).Any(IsMentioned);

    // Options that fail regardless of a change do not block it.
    public static EtcdConfigurationException? Blame(IEnumerable<OptionsFailure> failures, SettingsSnapshot baseline) =>
        failures.Select(failure => failure.Blame(baseline)).FirstOrDefault(invalid => invalid is not null);

    public bool IsSameAs(OptionsFailure other) => other.Identity == Identity;

    /// <summary>Whether the options fail in the same way with the baseline, and not over a setting that has changed since.</summary>
    public bool Repeats(IEnumerable<OptionsFailure> baselineFailures, SettingsSnapshot baseline) =>
        baselineFailures.Any(IsSameAs) && !settings.ChangedSince(baseline).Where(consulted).Any(IsMentioned);

    /// <summary>Names the keys and the rule. Returns null if the options depend on nothing that differs from the baseline.</summary>
    public EtcdConfigurationException? Blame(SettingsSnapshot baseline)
    {
        string[] changed = [.. settings.ChangedSince(baseline).Where(consulted)];
        if (changed.Length == 0)
            return null;
        string[] blamed = changed.Where(IsMentioned).ToArray() is { Length: > 0 } mentioned ? mentioned : changed;
        string[] keys = [.. blamed.Select(name => settings.Keys.GetValueOrDefault(name) ?? baseline.Keys.GetValueOrDefault(name, name)).Distinct()];
        string list = string.Join(", ", keys.Take(KeysNamedMax).Select(key => $"'{key}'"));
        string more = keys.Length > KeysNamedMax ? $" and {keys.Length - KeysNamedMax} more" : "";
        return new EtcdConfigurationException($"The change to {list}{more} is not valid for {options}: {rule}")
        {
            Key = keys.Length == 1 ? keys[0] : null,
            IsRetryable = true,
            OptionsException = error,
        };
    }

    private bool IsMentioned(string name) => BrokenRule.Mentions(error.Message, ConfigurationPath.GetSectionKey(name))
        || (ValueOf(name) is { Length: > 0 } value && error.Message.Contains($"'{value}'", StringComparison.Ordinal));

    private string ValueOf(string name) => settings.Values.TryGetValue(name, out string? value) ? value?.Trim() ?? "" : "";
}
