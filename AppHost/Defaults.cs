using Microsoft.Extensions.Configuration;

namespace AppHost;

/// <summary>Default settings for Aspire. The environment and the command line override them.</summary>
internal static class Defaults
{
    private static readonly Dictionary<string, string?> s_values = new()
    {
        // The dashboard shows the resources' logs; the terminal only shows problems.
        ["Logging:LogLevel:Default"] = "Warning",
        ["Logging:Console:FormatterName"] = "simple",
        ["Logging:Console:FormatterOptions:SingleLine"] = "true",

        // Suppress a warning that the keys for the dashboard's cookies are stored unencrypted in the developer's home, which is fine.
        ["Logging:LogLevel:Microsoft.AspNetCore.DataProtection"] = "Error",

        // Plain http on this machine needs no certificate.
        ["ASPIRE_ALLOW_UNSECURED_TRANSPORT"] = "true",

        // The project pins its version of Aspire, so users need no notice of newer ones.
        ["ASPIRE_VERSION_CHECK_DISABLED"] = "true",

        // Wait until all processes have ended: the next start needs the same ports.
        ["DcpPublisher:WaitForResourceCleanup"] = "true",
    };

    // Inserting a source before the others would reload them all, and drop values that Aspire has set, such as the step to publish.
    public static void AddDefaults(this IDistributedApplicationBuilder builder) =>
        builder.Configuration.AddInMemoryCollection([.. s_values.Where(value => builder.Configuration[value.Key] is null)]);
}
