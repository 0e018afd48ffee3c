using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace AppHost.Terminal;

internal static class TerminalExtensions
{
    /// <summary>Prints what runs and where, and takes typed commands.</summary>
    public static void AddTerminal(this IDistributedApplicationBuilder builder)
    {
        builder.Services.AddSingleton<StatusLines>();
        // Start before the other services: Aspire's orchestrator finishes starting only when every resource has started, which may take a
        // typed command.
        builder.Services.Insert(0, ServiceDescriptor.Singleton<IHostedService, StartupBanner>());
        builder.Services.Insert(0, ServiceDescriptor.Singleton<IHostedService, ConsoleCommandReader>());
    }
}
