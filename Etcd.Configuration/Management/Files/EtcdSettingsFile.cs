using Etcd.Configuration.Management;
using Etcd.Configuration.Parsing;
using Etcd.Server.Primitives;

namespace Etcd.Configuration;

/// <summary>Converts between files and settings. Names are those of <c>IConfiguration</c>, such as <c>Shop:Limit</c>.</summary>
public static class EtcdSettingsFile
{
    /// <summary>The format that a file's name implies, also for names like <c>.env.production</c>; null if it implies none.</summary>
    public static EtcdSettingsFormat? FormatOf(string path)
    {
        ArgumentNullException.ThrowIfNull(path);
        return Path.GetFileName(path).ToUpperInvariant().Split('.').Skip(1)
            .Select(extension => extension switch
            {
                "JSON" or "JSONC" => EtcdSettingsFormat.Json,
                "YAML" or "YML" => EtcdSettingsFormat.Yaml,
                "ENV" => EtcdSettingsFormat.Env,
                _ => (EtcdSettingsFormat?)null,
            })
            .LastOrDefault(format => format is not null);
    }

    /// <summary>Reads a file that is UTF-8 or has a byte order mark.</summary>
    /// <param name="path">The file.</param>
    /// <param name="format">Its format; null (the default) for the one that its name implies.</param>
    /// <exception cref="EtcdConfigurationException">The format is unknown, or the content is invalid.</exception>
    /// <exception cref="IOException">The file cannot be read.</exception>
    public static IReadOnlyDictionary<string, string?> Read(string path, EtcdSettingsFormat? format = null)
    {
        format ??= FormatOf(path) ?? throw new EtcdConfigurationException($"'{path}' is not a .json, .yaml or .env file; specify its format.");
        return Parse(File.ReadAllBytes(path), format.Value, $"'{path}'");
    }

    /// <summary>Parses a file's content.</summary>
    /// <exception cref="EtcdConfigurationException">The content is invalid.</exception>
    public static IReadOnlyDictionary<string, string?> Parse(ReadOnlyMemory<byte> content, EtcdSettingsFormat format) =>
        Parse(content, format, "The input");

    /// <summary>Merges files as if each were imported over those before it, so its lists and flags replace theirs whole.</summary>
    public static IReadOnlyDictionary<string, string?> Merge(IEnumerable<IReadOnlyDictionary<string, string?>> files)
    {
        ArgumentNullException.ThrowIfNull(files);
        return files.Aggregate(new FileSettings([]) { Lists = [] }, Overlay);
    }

    /// <summary>Returns the text of a file that parses to the same settings, sorted by name.</summary>
    /// <exception cref="EtcdConfigurationException">A .env file cannot express one of the settings.</exception>
    public static string Format(IReadOnlyDictionary<string, string?> settings, EtcdSettingsFormat format)
    {
        ArgumentNullException.ThrowIfNull(settings);
        (string, string?)[] sorted = [.. settings.OrderBy(pair => pair.Key, StringComparer.Ordinal).Select(pair => (pair.Key, pair.Value))];
        return format switch
        {
            EtcdSettingsFormat.Json => new DocumentWriter(settings).Json(sorted),
            EtcdSettingsFormat.Yaml => new DocumentWriter(settings).Yaml(sorted),
            EtcdSettingsFormat.Env => EnvFile.Write(sorted),
            _ => throw new ArgumentOutOfRangeException(nameof(format)),
        };
    }

    private static FileSettings Overlay(FileSettings lower, IReadOnlyDictionary<string, string?> file)
    {
        var whole = new SectionSet(ReplacedSections.OfFile("", file, lower));
        var merged = new FileSettings(lower.Where(setting => !whole.Contains(setting.Key)))
        {
            Lists = [.. lower.Lists!, .. (file as FileSettings)?.Lists ?? []],
            Warnings = [.. lower.Warnings, .. (file as FileSettings)?.Warnings ?? []],
        };
        foreach ((string name, string? value) in file)
            merged[name] = value;
        merged.Flat.UnionWith(merged.Keys.Where(name => file.ContainsKey(name) ? FileSettings.IsFlat(file, name) : lower.Flat.Contains(name)));
        return merged;
    }

    private static FileSettings Parse(ReadOnlyMemory<byte> content, EtcdSettingsFormat format, string source)
    {
        try
        {
            string text = TextInput.Decode(content.Span) ?? throw new FormatException($"it {TextInput.Refusal}");
            // Probably the output of a failed command. With pruning, it would delete every setting.
            if (string.IsNullOrWhiteSpace(text))
                throw new FormatException("it is empty");
            if (text.Contains('\0', StringComparison.Ordinal))
                throw new FormatException("it contains NUL characters; save it as UTF-8");

            if (format == EtcdSettingsFormat.Env)
                return EnvFile.Read(text);
            DocumentSettings document = format switch
            {
                EtcdSettingsFormat.Json => JsonValues.Read(text, DocumentRoot.Object, isFile: true),
                EtcdSettingsFormat.Yaml => YamlValues.Read(text, DocumentRoot.Object, isFile: true),
                _ => throw new ArgumentOutOfRangeException(nameof(format)),
            };
            return document.IgnoredTags is [var tag, ..] ? throw new FormatException(tag) : new(document) { Lists = document.Lists };
        }
        catch (FormatException e)
        {
            throw new EtcdConfigurationException($"{source} is not a valid settings file: {e.Message}.", e);
        }
    }
}
