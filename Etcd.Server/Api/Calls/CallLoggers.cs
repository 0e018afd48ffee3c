using Microsoft.Extensions.Logging;

namespace Etcd.Server.Api.Calls;

/// <summary>
/// The logger factory for gRPC. The gRPC package logs an error with a stack trace whenever the connection it reads or writes is gone. Clients cause
/// that, and it would distract from real faults of the member, so it is suppressed; errors of services are kept.
/// </summary>
/// <param name="inner">Receives everything else. Its owner disposes it.</param>
internal sealed class CallLoggers(ILoggerFactory inner) : ILoggerFactory
{
    public ILogger CreateLogger(string categoryName) =>
        categoryName.StartsWith("Grpc.AspNetCore.", StringComparison.Ordinal) ? new CallLogger(inner.CreateLogger(categoryName)) : inner.CreateLogger(categoryName);

    public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

    public void Dispose()
    {
    }

    private sealed class CallLogger(ILogger inner) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => inner.IsEnabled(logLevel);

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (exception is null || !CallErrors.IsConnectionError(exception))
                inner.Log(logLevel, eventId, state, exception, formatter);
        }
    }
}
