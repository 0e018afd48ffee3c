using System.Globalization;
using Etcd.CommandLine.Output;
using Etcd.Server.Diagnostics;
using Microsoft.Extensions.Logging;

namespace Etcd.Utl;

/// <summary>Logs to stderr in etcdutl's format: time, level, message and values, separated by tabs.</summary>
/// <param name="error">Standard error.</param>
internal sealed class ConsoleLog(ByteOutput error) : ILogger
{
    /// <inheritdoc/>
    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    /// <inheritdoc/>
    public bool IsEnabled(LogLevel logLevel) => logLevel != LogLevel.None;

    /// <inheritdoc/>
    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
    {
        string time = DateTimeOffset.UtcNow.ToString("yyyy-MM-dd'T'HH:mm:ss'Z'", CultureInfo.InvariantCulture);
        string level = logLevel switch { LogLevel.Information => "info", LogLevel.Warning => "warn", _ => logLevel.ToString().ToLowerInvariant() };
        IEnumerable<KeyValuePair<string, object?>> values = (state as IReadOnlyList<KeyValuePair<string, object?>> ?? []).Where(v => v.Key != "{OriginalFormat}");
        string fields = string.Join(", ", values.Select(v => $"{GoText.Quote(ZapLoggerProvider.FieldName(v.Key))}: {ValueOf(v.Value)}"));
        error.WriteLine($"{time}\t{level}\t{formatter(state, exception)}\t{{{fields}}}");
    }

    private static string ValueOf(object? value) => value switch
    {
        IEnumerable<string> list => $"[{string.Join(", ", list.Select(GoText.Quote))}]",
        long number => GoText.Number(number),
        _ => GoText.Quote(Convert.ToString(value, CultureInfo.InvariantCulture) ?? ""),
    };
}
