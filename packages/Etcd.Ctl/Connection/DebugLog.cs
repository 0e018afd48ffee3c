using Etcd.CommandLine.Commands;
using Etcd.CommandLine.Output;
using Etcd.CommandLine.Parsing;
using Microsoft.Extensions.Logging;

namespace Etcd.Ctl.Connection;

/// <summary>With --debug: shows on stderr which settings are in force, and what the client does.</summary>
internal sealed class DebugLog : ILoggerFactory, ILogger
{
    private readonly ByteOutput _error;

    private DebugLog(Invocation call, GlobalFlags flags)
    {
        _error = call.Terminal.Error;
        foreach (IFlag flag in flags.All)
            _error.WriteLine($"ETCDCTL_{flag.LongName.Replace('-', '_').ToUpperInvariant()}={call.TextOf(flag)}");
    }

    /// <summary>Creates the log if --debug is set; otherwise returns null.</summary>
    public static DebugLog? Of(Invocation call) => GlobalFlags.Of(call) is var flags && call.Get(flags.Debug) ? new DebugLog(call, flags) : null;

    public ILogger CreateLogger(string categoryName) => this;

    public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException("stderr is the only output");

    public IDisposable? BeginScope<TState>(TState state)
        where TState : notnull => null;

    public bool IsEnabled(LogLevel logLevel) => logLevel != LogLevel.None;

    public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
        ToolLog.Write(_error, LevelOf(logLevel), formatter(state, exception), logger: "etcd-client", fields: json => json.Text("error", exception?.Message ?? ""));

    public void Dispose()
    {
        // stderr belongs to the process.
    }

    private static string LevelOf(LogLevel level) => level switch
    {
        LogLevel.Trace or LogLevel.Debug => "debug",
        LogLevel.Information => "info",
        LogLevel.Warning => "warn",
        _ => "error",
    };
}
