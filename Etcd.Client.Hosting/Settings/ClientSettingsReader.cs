using System.Data.Common;
using System.Globalization;
using Microsoft.Extensions.Configuration;

namespace Etcd.Client.Hosting;

/// <summary>
/// Reads the section <c>Aspire:Etcd:Client</c>. Its keys are the properties of <see cref="EtcdClientSettings"/> and the keys of
/// a connection string. The latter go through the connection string parser, because the configuration binder would read a
/// timeout of "5" as five days.
/// </summary>
internal static class ClientSettingsReader
{
    private static readonly string[] Tokens = ["Token", "TokenFile"];

    // Each may also be written without its group, as in a connection string.
    private static readonly string[] Options =
    [
        .. Tokens, "Namespace", "Timeout", "ConnectTimeout", "KeepAliveInterval", "KeepAliveTimeout", "HangTimeout", "EndpointSyncInterval",
        "LoadBalancing", "RequireLeader", "MaxReceiveMessageSize", "MaxSendMessageSize", "WatchBufferEvents", "WatchBufferBytes", "LockHolder",
        "Retry:ExactlyOnceWrites", "Retry:MaxRetries", "Retry:BaseDelay", "Retry:MaxDelay", "Retry:AttemptTimeout",
        "Tls:CaFile", "Tls:CaData", "Tls:CertFile", "Tls:KeyFile", "Tls:ServerName", "Tls:SkipServerVerification",
    ];

    public static IEnumerable<string> Keys =>
        [.. typeof(EtcdClientSettings).GetProperties().Select(static property => property.Name), .. Options, .. Options.Select(NameOf), "Endpoint", "User"];

    /// <exception cref="InvalidOperationException">A value is invalid.</exception>
    public static EtcdClientSettings Read(IConfiguration configuration, string name)
    {
        var settings = new EtcdClientSettings();
        IConfigurationSection section = configuration.GetSection(EtcdClientSettings.SectionName);
        Read(section, settings);
        Read(section.GetSection(name), settings);
        if (configuration.GetConnectionString(name) is { Length: > 0 } connectionString)
            settings.ConnectionString = connectionString;
        return settings;
    }

    /// <summary>Applies options as <see cref="EtcdClientSettings.Options"/> has them.</summary>
    public static void Apply(EtcdClientOptions options, string name, string value) =>
        options.ApplyConnectionString(new DbConnectionStringBuilder { [name] = value }.ConnectionString);

    public static bool IsToken(string name) => Tokens.Contains(name);

    private static void Read(IConfigurationSection section, EtcdClientSettings settings)
    {
        // Credentials in the subsection replace those of the section, even if they are of another kind.
        if (Tokens.Any(token => section[token] is { Length: > 0 }))
            (settings.Username, settings.Password, settings.PasswordFile) = (null, null, null);
        if (Tokens.Append("Username").Append("User").Any(key => section[key] is { Length: > 0 }))
            Array.ForEach(Tokens, token => settings.Options.Remove(token));

        IList<string> endpoints = ListOf(section, "Endpoints") ?? ListOf(section, "Endpoint") ?? [.. settings.Endpoints];
        IList<string> tags = ListOf(section, nameof(settings.HealthCheckTags)) ?? [.. settings.HealthCheckTags];
        settings.Username = section["User"] ?? settings.Username;
        section.Bind(settings);
        // The binder appends to a list, and ignores one that is written as a single value.
        (settings.Endpoints, settings.HealthCheckTags) = (endpoints, tags);
        if (int.TryParse(section[nameof(settings.HealthCheckTimeout)], CultureInfo.InvariantCulture, out int seconds))
            settings.HealthCheckTimeout = TimeSpan.FromSeconds(seconds);

        foreach (string option in Options)
        {
            IConfigurationSection setting = section[option] is null ? section.GetSection(NameOf(option)) : section.GetSection(option);
            if (setting.Value is null)
                continue;
            // An empty value, such as an unset variable in a deployment template, clears the option.
            settings.Options.Remove(NameOf(option));
            if (!string.IsNullOrWhiteSpace(setting.Value))
                settings.Options.Add(NameOf(option), Checked(NameOf(option), setting));
        }
    }

    /// <returns>The values of an array, or of one string with commas; null if the key is missing.</returns>
    private static IList<string>? ListOf(IConfigurationSection parent, string key)
    {
        IConfigurationSection section = parent.GetSection(key);
        // A single value from an environment variable overrides an array from a file, although the section then has both.
        return !section.Exists() ? null
            : string.IsNullOrWhiteSpace(section.Value) ? [.. section.GetChildren().Select(static item => item.Value).OfType<string>()]
            : [.. section.Value.Split(',', StringSplitOptions.RemoveEmptyEntries | StringSplitOptions.TrimEntries)];
    }

    private static string Checked(string name, IConfigurationSection setting)
    {
        try
        {
            Apply(new EtcdClientOptions(), name, setting.Value!);
            return setting.Value!;
        }
        catch (Exception e) when (e is FormatException or ArgumentException)
        {
            // Include neither the value nor the inner exception, which might quote it: the value may be a token.
            throw new InvalidOperationException($"The setting '{setting.Path}' has an invalid value.");
        }
    }

    private static string NameOf(string option) => option[(option.IndexOf(':', StringComparison.Ordinal) + 1)..];
}
