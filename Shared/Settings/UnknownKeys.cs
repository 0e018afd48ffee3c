using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace Etcd.Client.Hosting;

/// <summary>
/// Warns about keys in a configuration section that nothing reads. It runs at startup, because the subsections are named after
/// connections, and only then are all connections known. Etcd.Configuration.Hosting compiles this file too.
/// </summary>
internal sealed partial class UnknownKeys
{
    private readonly HashSet<string> _found = new(StringComparer.OrdinalIgnoreCase);
    private readonly HashSet<string> _known = new(StringComparer.OrdinalIgnoreCase);

    /// <param name="services">The application's services.</param>
    /// <param name="configuration">Its configuration.</param>
    /// <param name="section">The section's path.</param>
    /// <param name="connection">The name of a subsection that is read.</param>
    /// <param name="keys">The keys that are read in the section and in the subsection.</param>
    /// <param name="category">The category of the warnings.</param>
    public static void Check(IServiceCollection services, IConfiguration configuration, string section, string connection, IEnumerable<string> keys, string category)
    {
        if (services.FirstOrDefault(static service => service.ServiceType == typeof(UnknownKeys))?.ImplementationInstance is not UnknownKeys unknown)
        {
            services.AddSingleton(unknown = new UnknownKeys()).AddOptions<UnknownKeys>()
                .Configure<ILoggerFactory>((_, logging) => unknown.Warn(logging.CreateLogger(category), section))
                .ValidateOnStart();
        }

        unknown._found.UnionWith(from pair in configuration.GetSection(section).AsEnumerable() where !string.IsNullOrEmpty(pair.Value) select pair.Key);
        unknown._known.UnionWith(keys.SelectMany(key => (string[])[$"{section}:{key}", $"{section}:{connection}:{key}"]));
    }

    [LoggerMessage(170, LogLevel.Warning, "The configuration key '{Key}' is ignored: it is not a setting of '{Section}', or of a connection that this application has added.")]
    private static partial void Ignored(ILogger log, string key, string section);

    private void Warn(ILogger log, string section)
    {
        foreach (string key in _found.Where(key => !IsKnown(key)).Order(StringComparer.OrdinalIgnoreCase))
            Ignored(log, key, section);
    }

    // The items of a list are below its key.
    private bool IsKnown(string key) =>
        _known.Contains(key) || (ConfigurationPath.GetSectionKey(key).All(char.IsAsciiDigit) && _known.Contains(ConfigurationPath.GetParentPath(key)!));
}
