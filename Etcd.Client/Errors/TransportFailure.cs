using System.Net.Sockets;

namespace Etcd.Client;

/// <summary>
/// Classifies the HTTP handler's exceptions: whether the connection failed, and whether the request may have been sent before. If in doubt, the
/// request counts as sent.
/// </summary>
internal static class TransportFailure
{
    // HTTP/2's REFUSED_STREAM: the server has not processed the request (RFC 9113, section 8.7).
    private const long RefusedStream = 0x7;

    /// <summary>Whether the connection failed.</summary>
    public static bool Is(Exception exception) => IsDisposedResponse(exception) || Any(
        exception, static e => e is HttpRequestException or HttpProtocolException or IOException or SocketException or TimeoutException);

    /// <summary>
    /// Whether the response was disposed of just as gRPC began to read it. gRPC does that on another thread when a call is cancelled, times out or
    /// loses its channel, and then reports the handler's complaint as an internal error.
    /// </summary>
    public static bool IsDisposedResponse(Exception exception) => exception is InvalidOperationException { Source: "System.Net.Http" }
        // The runtime's helper throws this one, so its source is the runtime.
        || (exception is ObjectDisposedException disposed && disposed.ObjectName.StartsWith("System.Net.", StringComparison.Ordinal));

    /// <summary>
    /// Whether the server has certainly not seen the request. The handler itself resends requests that a GOAWAY returns; if it fails after several
    /// tries, the exception does not tell whether that was the reason.
    /// </summary>
    public static bool IsBeforeSending(Exception exception)
    {
        // Only the connect timeout produces a cancellation with a TimeoutException inside.
        if (exception is OperationCanceledException && Any(exception, static e => e is TimeoutException))
            return true;
        // A failure after sending always has a cause or an error kind; this request was never assigned to a connection.
        if (exception is HttpRequestException { HttpRequestError: HttpRequestError.Unknown, InnerException: null })
            return true;
        return Any(exception, static e => e is NoHandshakeException
            || IsRefusedStream(e)
            || (e is HttpRequestException failure && IsOfConnecting(failure.HttpRequestError)));
    }

    /// <summary>Whether the server refused the stream. It also evicts watch streams that way.</summary>
    public static bool IsRefusedStream(Exception exception) => exception is HttpProtocolException { ErrorCode: RefusedStream };

    /// <summary>Whether the client rejected the server's certificate.</summary>
    public static bool IsUntrustedCertificate(Exception exception) => Any(exception, static e => e is NoHandshakeException { IsUntrustedCertificate: true });

    private static bool IsOfConnecting(HttpRequestError error) => error
        is HttpRequestError.ConnectionError or HttpRequestError.NameResolutionError
        or HttpRequestError.SecureConnectionError or HttpRequestError.VersionNegotiationError;

    private static bool Any(Exception exception, Predicate<Exception> condition)
    {
        for (Exception? current = exception; current is not null; current = current.InnerException)
        {
            if (condition(current))
                return true;
        }

        return false;
    }
}
