using System.Text.RegularExpressions;
using Etcd.Configuration.Mapping;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Options;

namespace Etcd.Configuration.Validation;

/// <summary>Options that failed to bind or validate. The original exception stays in here, because its message may quote a value.</summary>
/// <param name="options">The name of the options type.</param>
/// <param name="error">The exception.</param>
/// <param name="settings">The settings that the options were created from.</param>
/// <param name="consulted">Whether the options depend on a setting.</param>
internal sealed class OptionsFailure(string options, Exception error, SettingsSnapshot settings, Func<string, bool> consulted)
{
    private const int KeysNamedMax = 5;
    private const int RuleLengthMax = 1000;

    // Shorter values are masked only as whole words and only if they are to blame: a 1 or a 100 is more likely part of the rule.
    private const int SecretLengthMin = 6;

    /// <summary>Whether the options read any setting from etcd.</summary>
    public bool InvolvesEtcd => settings.Values.Keys.Any(consulted);

    /// <summary>Whether an exception comes from options validation or from the binder, which has no exception type of its own.</summary>
    public static bool IsFromOptions(Exception e) => e is OptionsValidationException
        || (e is InvalidOperationException && e.Message.StartsWith("Failed to convert configuration value", StringComparison.Ordinal));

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
        return new EtcdConfigurationException($"The change to {list}{more} is not valid for {options}: {Rule(blamed)}")
        {
            Key = keys.Length == 1 ? keys[0] : null,
            IsRetryable = true,
        };
    }

    private bool IsMentioned(string name) => Regex.IsMatch(error.Message, Word(ConfigurationPath.GetSectionKey(name)), RegexOptions.IgnoreCase)
        || (ValueOf(name) is { Length: > 0 } value && error.Message.Contains($"'{value}'", StringComparison.Ordinal));

    private string Rule(string[] blamed)
    {
        // Arbitrary code may quote a fragment of a value, which cannot be masked.
        if (!IsFromOptions(error))
            return $"binding failed with {error.GetType()}.";
        IEnumerable<string> secrets = settings.Values.Keys.Where(consulted).Select(ValueOf).Where(value => value.Length >= SecretLengthMin);
        string rule = error.Message;
        foreach (string secret in secrets.OrderByDescending(value => value.Length))
            rule = rule.Replace(secret, "***", StringComparison.OrdinalIgnoreCase);
        foreach (string value in blamed.Select(ValueOf).Where(value => value.Length is > 0 and < SecretLengthMin))
            rule = Regex.Replace(rule, Word(value), "***", RegexOptions.IgnoreCase);
        return rule.Length > RuleLengthMax ? rule[..RuleLengthMax] + "..." : rule;
    }

    private string ValueOf(string name) => settings.Values.TryGetValue(name, out string? value) ? value?.Trim() ?? "" : "";

    // A decimal number is one word: 0 does not match in 0.01.
    private static string Word(string text) => $@"(?<!\w|\d\.){Regex.Escape(text)}(?!\w|\.\d)";
}
