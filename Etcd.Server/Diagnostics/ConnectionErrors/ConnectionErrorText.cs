using System.Net;
using System.Net.Sockets;
using System.Security.Authentication;

namespace Etcd.Server.Diagnostics.ConnectionErrors;

/// <summary>
/// Translates connection errors into the words of etcd's log, which operators search for. This is the only place that interprets .NET's exceptions;
/// listeners and peer connections use it.
/// </summary>
internal static class ConnectionErrorText
{
    /// <summary>Describes an error. Errors other than connection failures keep their own message.</summary>
    /// <param name="failure">The exception.</param>
    /// <param name="address">Host and port of the remote end; null if unknown.</param>
    public static string Of(Exception failure, string? address = null)
    {
        // Prefer a cause determined by this server over the timeout or HTTP error that wraps it.
        List<Exception> chain = Chain(failure);
        return chain.OfType<ConnectionFailure>().FirstOrDefault()?.Message
            ?? chain.Select(e => OfOne(e, address)).FirstOrDefault(cause => cause is not null)
            ?? (chain.Count > 1 ? $"{failure.Message} ({chain[1].Message})" : failure.Message);
    }

    /// <summary>Describes why a request to another member failed.</summary>
    /// <param name="failure">The exception.</param>
    /// <param name="url">The member's URL.</param>
    public static string OfRequest(Exception failure, string url) =>
        Of(failure, url.StartsWith("http", StringComparison.OrdinalIgnoreCase) ? url[(url.IndexOf("//", StringComparison.Ordinal) + 2)..] : null);

    /// <summary>
    /// Describes why a TLS handshake failed. Here, two exceptions without an inner cause have a specific meaning: the data is not TLS, or the
    /// connection was closed.
    /// </summary>
    /// <param name="failure">The exception.</param>
    /// <param name="address">Host and port of the remote end.</param>
    public static string OfHandshake(Exception failure, string? address = null) => failure switch
    {
        AuthenticationException { InnerException: null } => "tls: first record does not look like a TLS handshake",
        IOException { InnerException: null } and not ConnectionFailure => "EOF",
        _ => Of(failure, address),
    };

    /// <summary>Describes why a connection could not be opened.</summary>
    /// <param name="failure">The socket error.</param>
    /// <param name="target">The remote address.</param>
    public static string OfDial(SocketException failure, EndPoint target) => $"dial {Describe(target)}: connect: {OfSystem(failure)}";

    /// <summary>Describes why a name could not be resolved.</summary>
    /// <param name="failure">The resolver's exception; null if it found nothing.</param>
    /// <param name="host">The name.</param>
    public static string OfLookUp(Exception? failure, string host) => $"lookup {host}: " + failure switch
    {
        null or SocketException { SocketErrorCode: SocketError.HostNotFound or SocketError.NoData } => "no such host",
        _ => Of(failure),
    };

    /// <summary>Formats a remote address like Go: <c>tcp 127.0.0.1:2380</c>.</summary>
    /// <param name="target">The remote address.</param>
    public static string Describe(EndPoint target) => target is UnixDomainSocketEndPoint ? $"unix {target}" : $"tcp {target}";

    private static List<Exception> Chain(Exception failure)
    {
        List<Exception> chain = [];
        for (Exception? e = failure; e is not null; e = e.InnerException)
            chain.Add(e);

        return chain;
    }

    private static string? OfOne(Exception failure, string? address) => failure switch
    {
        OperationCanceledException or TimeoutException => address is null ? "i/o timeout" : $"read tcp {address}: i/o timeout",
        HttpIOException { HttpRequestError: HttpRequestError.ResponseEnded } => "EOF",
        HttpRequestException { HttpRequestError: HttpRequestError.InvalidResponse } => "malformed HTTP response",
        SocketException { SocketErrorCode: SocketError.Shutdown } socket => Named("write", address, socket),
        SocketException socket => Named("read", address, socket),
        _ => TlsErrorText.Of(failure),
    };

    private static string Named(string action, string? address, SocketException failure) =>
        address is null ? OfSystem(failure) : $"{action} tcp {address}: {action}: {OfSystem(failure)}";

    /// <summary>The system's text for an error. Go uses the same texts, but starts them with a lower-case letter.</summary>
    private static string OfSystem(SocketException failure)
    {
        // The troubleshooting guide quotes these two, and Windows has other, localized texts for them.
        if (failure.SocketErrorCode is SocketError.ConnectionRefused or SocketError.ConnectionReset)
            return failure.SocketErrorCode == SocketError.ConnectionRefused ? "connection refused" : "connection reset by peer";

        // The exception's own message may include the address.
        string text = new SocketException((int)failure.SocketErrorCode).Message;
        return OperatingSystem.IsWindows() ? text : char.ToLowerInvariant(text[0]) + text[1..];
    }
}
