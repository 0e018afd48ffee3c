using Microsoft.Extensions.Logging;

namespace Etcd.Server.Hosting.Listeners;

/// <summary>Captures why a TLS handshake failed. Kestrel only writes that to its log, at debug level. All messages are passed on.</summary>
/// <param name="inner">The actual log, which the caller disposes.</param>
internal sealed class HandshakeLoggers(ILoggerFactory inner) : ILoggerFactory
{
    private const string Category = "Microsoft.AspNetCore.Server.Kestrel.Https.Internal.HttpsConnectionMiddleware";
    private const string TimedOut = "AuthenticationTimedOut";

    public ILogger CreateLogger(string categoryName) =>
        categoryName == Category ? new Reader(inner.CreateLogger(categoryName)) : inner.CreateLogger(categoryName);

    public void AddProvider(ILoggerProvider provider) => inner.AddProvider(provider);

    public void Dispose()
    {
    }

    private sealed class Reader(ILogger inner) : ILogger
    {
        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => inner.BeginScope(state);

        public bool IsEnabled(LogLevel logLevel) => logLevel >= LogLevel.Debug;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (TlsHandshakeResult.Current is { } tlsHandshakeResult)
                tlsHandshakeResult.Failure = exception ?? (eventId.Name == TimedOut ? new TimeoutException() : tlsHandshakeResult.Failure);

            if (inner.IsEnabled(logLevel))
                inner.Log(logLevel, eventId, state, exception, formatter);
        }
    }
}
