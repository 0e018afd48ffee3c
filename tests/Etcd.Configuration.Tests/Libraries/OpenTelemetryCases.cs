using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using OpenTelemetry;
using OpenTelemetry.Logs;
using static Etcd.Configuration.Tests.Libraries.Change;

namespace Etcd.Configuration.Tests.Libraries;

/// <summary>OpenTelemetry takes a monitor, and copies its value. The case uses logs, because traces belong to the whole process.</summary>
internal static class OpenTelemetryCases
{
    public static LibraryCase[] All =>
    [
        new("OpenTelemetry: the options of its logger")
        {
            Settings = ["Telemetry:IncludeFormattedMessage=false"],
            Configure = static b =>
            {
                b.Services.AddSingleton<LastMessage>().Configure<OpenTelemetryLoggerOptions>(b.Configuration.GetSection("Telemetry"));
                b.Services.AddOpenTelemetry().WithLogging(static logs => logs.AddProcessor<LastMessage>());
            },
            Map = static app => app.MapGet("/log", static (ILoggerFactory logs, LastMessage last) =>
            {
                LoggerMessage.Define<int>(LogLevel.Warning, 1, "{Count} items")(logs.CreateLogger("Shop"), 3, null);
                return last.Text ?? "not formatted";
            }),
            Observe = static visit => visit.GetAsync("/log"),
            Changes = [Good("Telemetry:IncludeFormattedMessage=true"), Refused("Telemetry:IncludeFormattedMessage=yes"), Misspelt("Telemetry:IncludeFormatedMessage=true")],
        },
    ];

    private sealed class LastMessage : BaseProcessor<LogRecord>
    {
        public string? Text { get; private set; }

        public override void OnEnd(LogRecord data) => Text = data.CategoryName == "Shop" ? data.FormattedMessage : Text;
    }
}
