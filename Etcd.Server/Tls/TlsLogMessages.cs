using Microsoft.Extensions.Logging;

namespace Etcd.Server.Tls;

/// <summary>Log lines about certificates. Messages are constant texts that operators search for; values are separate fields.</summary>
internal static partial class TlsLogMessages
{
    [LoggerMessage(1093, LogLevel.Warning, "ignoring auto TLS since certs given")]
    public static partial void AutoTlsIgnored(ILogger log, string traffic);

    [LoggerMessage(1094, LogLevel.Warning, "automatically generate certificates")]
    public static partial void CertificateMade(ILogger log, string path, string certificateValidityBoundNotAfter);

    [LoggerMessage(1193, LogLevel.Warning, "failed to reload TLS files; the previous certificates stay in use")]
    public static partial void NotReloaded(ILogger log, string path, string error);

    [LoggerMessage(1770, LogLevel.Information, "issued a certificate for the client ports")]
    public static partial void CertificateIssued(ILogger log, string issuer, IReadOnlyList<string> hosts);
}
