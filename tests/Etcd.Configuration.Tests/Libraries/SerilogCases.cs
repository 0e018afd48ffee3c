using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Serilog;
using Serilog.Core;
using Serilog.Events;
using Serilog.Settings.Configuration;
using static Etcd.Configuration.Tests.Libraries.Change;

namespace Etcd.Configuration.Tests.Libraries;

/// <summary>Serilog follows the levels that existed at startup, and nothing else.</summary>
internal static class SerilogCases
{
    private const string Level = "Serilog:MinimumLevel";

    public static LibraryCase[] All =>
    [
        new("Serilog: levels")
        {
            Settings = [$"{Level}:Default=Warning", $"{Level}:Override:Shop=Information"],
            Configure = AddSerilog,
            Map = static app => app.MapGet("/debug", static (ILoggerFactory logs) => logs.CreateLogger("Shop.Cart").IsEnabled(LogLevel.Debug)),
            Observe = static visit => visit.GetAsync("/debug"),
            Changes =
            [
                Followed($"{Level}:Override:Shop=Debug"),
                Good($"{Level}:Override:Shop.Cart=Debug"),
                Refused($"{Level}:Override:Shop=None"),
                Refused($"{Level}:Default=Trace"),
                Refused($"{Level}:Override:Shop=$missing"),
                Refused("Serilog:LevelSwitches:$shop=Loud"),
                Followed($"{Level}:Override:Shop=debug"),
                Followed($"{Level}:Override:Shop=1"),
                Good("Serilog:LevelSwitches:shop=Debug", $"{Level}:Override:Shop=$shop"),
                Misspelt($"{Level}:Overide:Shop=Debug"),
            ],
        },
        new("Serilog: a property beside an endpoint")
        {
            Settings = [$"{Level}:Default=Warning", "Serilog:Properties:Region=west"],
            Configure = AddSerilog,
            Map = static app =>
            {
                app.MapGet("/log", static (Serilog.ILogger logger, RegionSink sink) =>
                {
                    logger.Warning("A client has called");
                    return sink.Region;
                });
                app.MapGet("/info", static (IConfiguration configuration) => configuration["Serilog:Properties:Region"]);
            },
            Observe = static visit => visit.GetAsync("/log", "/info"),
            Changes =
            [
                Good("Serilog:Properties:Region=east"),
                Refused($"{Level}:ControlledBy=$missing").PassesCheck(BlindSpot.ReadByStartupCode),
                Misspelt("Serilog:Propertys:Region=east"),
            ],
        },
    ];

    // Tests run in parallel, so the static logger stays as it is. Naming the assembly saves a scan of all others.
    private static void AddSerilog(WebApplicationBuilder builder) => builder.Services.AddSingleton<RegionSink>().AddSerilog(
        (services, logger) => logger
            .ReadFrom.Configuration(builder.Configuration, new ConfigurationReaderOptions(typeof(Log).Assembly))
            .WriteTo.Sink(services.GetRequiredService<RegionSink>()),
        preserveStaticLogger: true);

    private sealed class RegionSink : ILogEventSink
    {
        public string? Region { get; private set; }

        public void Emit(LogEvent logEvent) => Region = logEvent.Properties.GetValueOrDefault("Region")?.ToString();
    }
}
