using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Logging;
using NLog.Extensions.Logging;
using static Etcd.Configuration.Tests.Libraries.Change;

namespace Etcd.Configuration.Tests.Libraries;

/// <summary>NLog reads its whole section again after a change.</summary>
internal static class NLogCases
{
    private const string Rule = "NLog:rules:0";

    public static LibraryCase[] All =>
    [
        new("NLog: rules")
        {
            Settings =
            [
                "NLog:autoReload=true", "NLog:throwConfigExceptions=true", "NLog:targets:none:type=Null",
                $"{Rule}:logger=Shop", $"{Rule}:minLevel=Warn", $"{Rule}:writeTo=none",
            ],
            // Tests run in parallel, so each host has a factory of its own.
            Configure = static b => b.Logging.AddNLog(_ =>
            {
                var factory = new NLog.LogFactory { ThrowConfigExceptions = true };
                factory.Configuration = new NLogLoggingConfiguration(b.Configuration.GetSection("NLog"), factory);
                return factory;
            }),
            Map = static app => app.MapGet("/info", static (ILoggerFactory logs) => logs.CreateLogger("Shop").IsEnabled(LogLevel.Information)),
            Observe = static visit => visit.GetAsync("/info"),
            Changes =
            [
                Followed($"{Rule}:minLevel=Info"),
                Followed($"{Rule}:minLevel=information"),
                Followed($"{Rule}:minLevel=${{literal:text=Info}}"),
                Refused($"{Rule}:minLevel=Loud"),
                Refused($"{Rule}:maxLevel=Critical"),
                Misspelt("NLog:rule:0:minLevel=Info").PassesCheck(BlindSpot.ReadByChangeListener),
            ],
        },
    ];
}
