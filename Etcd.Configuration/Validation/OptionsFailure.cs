using Etcd.Configuration.Mapping;
using Etcd.Configuration.Tracking;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Validation;

/// <summary>Options that failed to bind or validate.</summary>
/// <param name="Options">The name of the options type.</param>
/// <param name="Error">The exception, whose message may quote values.</param>
/// <param name="Rule">The rule that failed, without values.</param>
/// <param name="Settings">The settings that the options were created from.</param>
/// <param name="Consulted">Whether the options have read a setting.</param>
internal sealed record OptionsFailure(string Options, Exception Error, string Rule, SettingsSnapshot Settings, Func<string, bool> Consulted)
{
    private const int KeysNamedMax = 5;

    /// <summary>The instance; null for a check that creates no options.</summary>
    public OptionsName? Instance { get; init; }

    /// <summary>Whether the application can run with this fault. It rejects a change, but does not fail a start.</summary>
    public bool IsAdvisory { get; init; }

    /// <summary>Whether these options are checked only because they were seen reading a setting. Their callbacks may not be repeatable.</summary>
    public bool IsIncidental { get; init; }

    /// <summary>Whether the options read any setting from etcd.</summary>
    public bool InvolvesEtcd => Settings.Values.Keys.Any(Consulted);

    public bool IsSameAs(OptionsFailure other) => (other.Options, other.Error.Message) == (Options, Error.Message);

    /// <summary>Whether the options have read a setting that differs from the baseline.</summary>
    public bool ReadsChangeFrom(SettingsSnapshot baseline) => Settings.ChangedSince(baseline).Any(Consulted);

    /// <summary>
    /// Whether the change from a baseline has caused this failure. It has if the options worked before, whichever settings they
    /// read. Options that already failed block only changes to their own settings.
    /// </summary>
    /// <param name="baseline">The earlier settings.</param>
    /// <param name="before">Their failures.</param>
    public bool IsCausedByChange(SettingsSnapshot baseline, IReadOnlyList<OptionsFailure> before)
    {
        if (!before.Any(other => (other.Options, other.Instance) == (Options, Instance) && (IsAdvisory || !other.IsAdvisory)))
            return Settings.DiffersFrom(baseline);
        return !IsIncidental && ReadsChangeFrom(baseline);
    }

    /// <summary>Names the rule, and the changed keys that are most likely to break it.</summary>
    public EtcdConfigurationException Describe(SettingsSnapshot baseline)
    {
        IEnumerable<string> blamed =
            Settings.ChangedSince(baseline).GroupBy(name => (IsMentioned(name), Consulted(name))).MaxBy(static same => same.Key)!;
        string[] keys = [.. blamed.Select(name => Settings.KeyOf(name) ?? baseline.KeyOf(name) ?? name).Distinct()];
        string list = string.Join(", ", keys.Take(KeysNamedMax).Select(key => $"'{key}'"));
        string more = keys.Length > KeysNamedMax ? $" and {keys.Length - KeysNamedMax} more" : "";
        return new EtcdConfigurationException($"The change to {list}{more} is not valid for {Options}: {Rule}")
        {
            Key = keys.Length == 1 ? keys[0] : null,
            IsRetryable = true,
            OptionsException = Error,
        };
    }

    // A record's default ToString would quote the error and the settings.
    public override string ToString() => $"{Options}: {Rule}";

    private bool IsMentioned(string name) => ValidationMessages.Mentions(Error.Message, ConfigurationPath.GetSectionKey(name))
        || (ValueOf(name) is { Length: > 0 } value && Error.Message.Contains($"'{value}'", StringComparison.Ordinal));

    private string ValueOf(string name) => Settings.Values.TryGetValue(name, out string? value) ? value?.Trim() ?? "" : "";
}
