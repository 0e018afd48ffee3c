using System.Globalization;
using Etcd.Configuration.Mapping;
using Microsoft.Extensions.Configuration;

namespace Etcd.Configuration.Validation;

/// <summary>
/// Checks the levels in the default sections of Serilog and NLog. Both read a changed level again and drop an unknown one without a trace,
/// so neither a check of options nor a canary would notice it before the next start fails.
/// </summary>
internal static class LogLevelValidator
{
    private static readonly bool HasSerilog =
        Type.GetType("Serilog.ConfigurationLoggerConfigurationExtensions, Serilog.Settings.Configuration") is not null;

    private static readonly bool HasNLog = Type.GetType("NLog.Extensions.Logging.NLogLoggingConfiguration, NLog.Extensions.Logging") is not null;

    private static readonly string[] SerilogLevels = ["Verbose", "Debug", "Information", "Warning", "Error", "Fatal"];

    private static readonly string[] NLogLevels = ["Trace", "Debug", "Info", "Information", "Warn", "Warning", "Error", "Fatal", "Off", "None"];

    private static readonly string[] NLogProperties = ["level", "levels", "minLevel", "maxLevel", "finalMinLevel"];

    public static IEnumerable<OptionsFailure> Run(IConfiguration whole, IConfigurationProvider provider, SettingsSnapshot candidate)
    {
        IConfiguration configuration = new ValidationScope(provider, candidate).View(whole);
        IEnumerable<IConfigurationSection> serilog = HasSerilog ? UnknownToSerilog(configuration.GetSection("Serilog")) : [];
        IEnumerable<IConfigurationSection> nlog = HasNLog ? UnknownToNLog(configuration.GetSection("NLog")) : [];
        return
        [
            .. serilog.Select(level => Failure("Serilog", level, SerilogLevels, candidate)),
            .. nlog.Select(level => Failure("NLog", level, NLogLevels, candidate)),
        ];
    }

    private static IEnumerable<IConfigurationSection> UnknownToSerilog(IConfigurationSection serilog)
    {
        IConfigurationSection minimum = serilog.GetSection("MinimumLevel");
        IConfigurationSection[] switches = [.. serilog.GetSection("LevelSwitches").GetChildren()];
        IEnumerable<IConfigurationSection> overrides = minimum.GetSection("Override").GetChildren()
            .Where(level => !switches.Any(declared => level.Value == "$" + declared.Key.TrimStart('$')));
        IConfigurationSection[] levels = [minimum, minimum.GetSection("Default"), .. switches, .. overrides];
        return levels.Where(static level => level.Value is { Length: > 0 } text
            && !IsOneOf(SerilogLevels, text) && !int.TryParse(text, CultureInfo.InvariantCulture, out _));
    }

    // A layout, such as ${var:level}, has no value until NLog renders it.
    private static IEnumerable<IConfigurationSection> UnknownToNLog(IConfigurationSection nlog) =>
        from rule in nlog.GetSection("rules").GetChildren()
        from level in NLogProperties.Select(rule.GetSection)
        where level.Value?.Contains("${", StringComparison.Ordinal) == false
        let names = level.Key == "levels" ? level.Value!.Split(',') : [level.Value!]
        where !names.All(static name => string.IsNullOrWhiteSpace(name) || IsOneOf(NLogLevels, name))
        select level;

    private static bool IsOneOf(string[] levels, string text) => levels.Contains(text.Trim(), StringComparer.OrdinalIgnoreCase);

    private static OptionsFailure Failure(string library, IConfigurationSection level, string[] known, SettingsSnapshot candidate)
    {
        string rule = $"'{level.Path}' must be one of {string.Join(", ", known)}.";
        return new(library, new FormatException(rule), rule, candidate, name => name.Equals(level.Path, StringComparison.OrdinalIgnoreCase))
        {
            IsAdvisory = true,
        };
    }
}
