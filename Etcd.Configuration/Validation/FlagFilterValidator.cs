using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Reflection;
using Etcd.Configuration.Mapping;
using Etcd.Configuration.Parsing;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;

namespace Etcd.Configuration.Validation;

/// <summary>
/// Checks the filters that flags name against those of the application, by the rules of Microsoft.FeatureManagement. Its public types are bound by
/// name, so that applications without flags do not need the package.
/// </summary>
[UnconditionalSuppressMessage("Trimming", "IL2026", Justification = "Microsoft.FeatureManagement itself does not support trimming.")]
[UnconditionalSuppressMessage("Trimming", "IL2075", Justification = "Microsoft.FeatureManagement itself does not support trimming.")]
[UnconditionalSuppressMessage("Trimming", "IL2055", Justification = "Microsoft.FeatureManagement itself does not support trimming.")]
[UnconditionalSuppressMessage("Trimming", "IL2076", Justification = "Microsoft.FeatureManagement itself does not support trimming.")]
[UnconditionalSuppressMessage("AOT", "IL3050", Justification = "The type arguments are reference types, which share generic code.")]
internal sealed class FlagFilterValidator(Type metadata)
{
    private const string Library = "Microsoft.FeatureManagement.";

    /// <summary>Null if the application has no filters.</summary>
    public static FlagFilterValidator? Find(IServiceCollection registrations) =>
        registrations.FirstOrDefault(static r => r.ServiceType.FullName == Library + "IFeatureFilterMetadata") is { } filter ? new(filter.ServiceType) : null;

    public IEnumerable<OptionsFailure> Run(IServiceProvider services, IConfiguration whole, IConfigurationProvider provider, SettingsSnapshot candidate)
    {
        IConfiguration configuration = new ValidationScope(provider, candidate).View(whole);
        foreach ((string flag, IConfigurationSection misspelt) in MisspeltIn(configuration))
            yield return Failure($"the flag '{flag}' has the unknown property '{misspelt.Key}'.", misspelt, candidate);
        (string Flag, IConfigurationSection Filter)[] used = [.. FiltersIn(configuration)];
        if (used.Length == 0)
            yield break;
        (string Alias, object Instance)[] filters;
        try
        {
            filters = [.. services.GetServices(metadata).Select(static filter => (AliasOf(filter!.GetType()), filter))];
        }
        catch (Exception e) when (e is not ObjectDisposedException)
        {
            // A filter may need a request to exist. That says nothing about the candidate.
            yield break;
        }

        foreach ((string flag, IConfigurationSection filter) in used)
        {
            if (RuleBrokenBy(filter, filters, services) is { } broken)
                yield return Failure($"the flag '{flag}' {broken}", filter, candidate);
        }
    }

    private static OptionsFailure Failure(string rule, IConfigurationSection at, SettingsSnapshot candidate) =>
        new("feature flags", new FormatException(rule), rule, candidate, name => SettingName.Below(at.Path, name + ":.") is not null) { IsAdvisory = true };

    private static IEnumerable<IConfigurationSection> Others(IConfigurationSection section, params string[] known) =>
        section.GetChildren().Where(child => !known.Contains(child.Key, StringComparer.OrdinalIgnoreCase));

    /// <summary>
    /// Finds misspelled properties, which the library ignores, so that a flag ends up on for everyone or for nobody. Applications
    /// and Azure add their own properties, so only those that stand in place of a condition, a list of filters or the switch count.
    /// </summary>
    private static IEnumerable<(string Flag, IConfigurationSection Property)> MisspeltIn(IConfiguration configuration) =>
    [
        .. from flag in configuration.GetSection(FlagValues.DotnetSection).GetChildren().Concat(configuration.GetSection(FlagValues.MicrosoftSection).GetChildren())
           from property in Others(flag.GetSection("conditions"), "client_filters", "requirement_type")
               .Concat(Others(flag, "EnabledFor", "variants").Where(static other => other["0:Name"] is not null && other.GetSection("0:Parameters").Exists()))
               .Concat(Others(flag, "enabled").Where(other => flag["enabled"] is null && other.Key.StartsWith("en", StringComparison.OrdinalIgnoreCase)
                   && other.Key.Length <= "enabled".Length + 1 && flag["id"] is not null && bool.TryParse(other.Value, out _)))
           select (flag["id"] ?? flag.Key, property),
    ];

    private static IEnumerable<(string Flag, IConfigurationSection Filter)> FiltersIn(IConfiguration configuration) =>
    [
        .. from flag in configuration.GetSection(FlagValues.DotnetSection).GetChildren()
           from filter in flag.GetSection("EnabledFor").GetChildren().Concat(flag.GetSection("conditions:client_filters").GetChildren())
           select (flag.Key, filter),
        .. from flag in configuration.GetSection(FlagValues.MicrosoftSection).GetChildren()
           from filter in flag.GetSection("conditions:client_filters").GetChildren()
           select (flag["id"] ?? flag.Key, filter),
    ];

    private static string AliasOf(Type filter) =>
        filter.GetCustomAttributes().FirstOrDefault(static a => a.GetType().FullName == Library + "FilterAliasAttribute") is { } alias
            ? (string)alias.GetType().GetProperty("Alias")!.GetValue(alias)!
            : filter.Name.EndsWith("Filter", StringComparison.OrdinalIgnoreCase) ? filter.Name[..^"Filter".Length] : filter.Name;

    private static bool IsPercentage(string? text) => double.TryParse(text, NumberStyles.Float, CultureInfo.InvariantCulture, out double value) && value is >= 0 and <= 100;

    /// <summary>What the library's own filters check only when they are evaluated.</summary>
    private static string? BuiltInRule(string alias, IConfigurationSection parameters) => alias switch
    {
        "Microsoft.Percentage" when !IsPercentage(parameters["Value"]) => "a Value from 0 to 100",
        "Microsoft.TimeWindow" when string.IsNullOrEmpty(parameters["Start"] + parameters["End"]) => "a Start or an End",
        "Microsoft.TimeWindow" when Others(parameters, "Start", "End", "Recurrence").FirstOrDefault() is { } other => $"Start, End or Recurrence instead of '{other.Key}'",
        "Microsoft.Targeting" when parameters.GetSection("Audience") is var audience && !(audience.Exists() && audience.GetSection("Groups").GetChildren()
            .Select(static group => group["RolloutPercentage"]).Append(audience["DefaultRolloutPercentage"]).All(static p => p is null || IsPercentage(p))) =>
            "an Audience with percentages from 0 to 100",
        _ => null,
    };

    private string? RuleBrokenBy(IConfigurationSection filter, (string Alias, object Instance)[] filters, IServiceProvider services)
    {
        if (filter["Name"] is not { Length: > 0 } name)
            return "has a filter without a name.";
        if (name.ToUpperInvariant() is "ALWAYSON" or "ON")
            return null;
        // A name without a dot stands for the last part of an alias.
        (string Alias, object Instance)[] matches =
            [.. filters.Where(f => name.Equals(name.Contains('.', StringComparison.Ordinal) ? f.Alias : f.Alias.Split('.')[^1], StringComparison.OrdinalIgnoreCase))];
        if (matches.Length == 0)
        {
            return IgnoresMissing(services) ? null
                : $"uses the filter '{name}', but this application has only {string.Join(", ", filters.Select(static f => f.Alias).Distinct().Order(StringComparer.Ordinal))}.";
        }

        IConfigurationSection parameters = filter.GetSection("Parameters");
        foreach ((string alias, object instance) in matches)
        {
            if (BuiltInRule(alias, parameters) is { } needed)
                return $"needs {needed} for the filter '{name}'.";
            try
            {
                instance.GetType().GetInterface(Library + "IFilterParametersBinder")?.GetMethod("BindParameters")!.Invoke(instance, [parameters]);
            }
            catch (TargetInvocationException e)
            {
                return $"has parameters that the filter '{name}' refuses: {ValidationMessages.Describe(e.InnerException!, [])}";
            }
        }

        return null;
    }

    private bool IgnoresMissing(IServiceProvider services)
    {
        Type type = metadata.Assembly.GetType(Library + "FeatureManagementOptions")!;
        Type holder = typeof(IOptions<>).MakeGenericType(type);
        return services.GetService(holder) is { } options
            && type.GetProperty("IgnoreMissingFeatureFilters")!.GetValue(holder.GetProperty("Value")!.GetValue(options)) is true;
    }
}
