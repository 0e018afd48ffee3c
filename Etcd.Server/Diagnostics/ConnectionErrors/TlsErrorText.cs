using System.ComponentModel;
using System.Globalization;
using System.Security.Cryptography;

namespace Etcd.Server.Diagnostics.ConnectionErrors;

/// <summary>Translates OpenSSL's errors into the words of Go's crypto/tls: alerts from the remote end, and local errors.</summary>
internal static class TlsErrorText
{
    private const int SslLibrary = 20;

    // OpenSSL reports a received alert as this number plus the alert's.
    private const int AlertOffset = 1000;

    /// <summary>The alerts (RFC 8446, section 6) in Go's words.</summary>
    private static readonly Dictionary<int, string> Alerts = new()
    {
        [0] = "close notify",
        [10] = "unexpected message",
        [20] = "bad record MAC",
        [21] = "decryption failed",
        [22] = "record overflow",
        [30] = "decompression failure",
        [40] = "handshake failure",
        [42] = "bad certificate",
        [43] = "unsupported certificate",
        [44] = "revoked certificate",
        [45] = "expired certificate",
        [46] = "unknown certificate",
        [47] = "illegal parameter",
        [48] = "unknown certificate authority",
        [49] = "access denied",
        [50] = "error decoding message",
        [51] = "error decrypting message",
        [60] = "export restriction",
        [70] = "protocol version not supported",
        [71] = "insufficient security level",
        [80] = "internal error",
        [86] = "inappropriate fallback",
        [90] = "user canceled",
        [100] = "no renegotiation",
        [109] = "missing extension",
        [110] = "unsupported extension",
        [112] = "unrecognized name",
        [113] = "bad certificate status response",
        [115] = "unknown PSK identity",
        [116] = "certificate required",
        [120] = "no application protocol",
    };

    /// <summary>Local errors for which Go has a different text, by OpenSSL's reason code (sslerr.h).</summary>
    private static readonly Dictionary<int, string> Errors = new()
    {
        [101] = "tls: no key exchange supported by both client and server",
        [118] = "tls: peer doesn't support any of the certificate's signature algorithms",
        [193] = "tls: no cipher suite supported by both client and server",
        [235] = "tls: client requested unsupported application protocols",
        [244] = "local error: tls: unexpected message",
        [258] = "tls: client offered only unsupported versions",
        [281] = "local error: tls: bad record MAC",
        [294] = "unexpected EOF",
    };

    /// <summary>Describes an exception of the TLS library; null if it is something else.</summary>
    /// <param name="failure">The innermost exception, which has the library's error code.</param>
    public static string? Of(Exception failure) => failure switch
    {
        CryptographicException when Reason(failure.HResult) is { } reason => OfReason(reason, failure.Message),
        // Windows has its own texts.
        Win32Exception when OperatingSystem.IsWindows() => $"tls: {failure.Message}",
        _ => null,
    };

    private static string OfReason(int reason, string message)
    {
        if (reason >= AlertOffset)
        {
            int alert = reason - AlertOffset;
            return "remote error: tls: " + (Alerts.GetValueOrDefault(alert) ?? string.Create(CultureInfo.InvariantCulture, $"alert({alert})"));
        }

        // "error:0A0000C1:SSL routines::no shared cipher"
        return Errors.GetValueOrDefault(reason) ?? $"tls: {message[(message.LastIndexOf(':') + 1)..]}";
    }

    /// <summary>Extracts the reason from an OpenSSL error code. Since version 3, the library number is in different bits.</summary>
    private static int? Reason(int code) => code >> 23 == SslLibrary || code >> 24 == SslLibrary ? code & 0xFFF : null;
}
