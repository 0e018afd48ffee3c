using System.Net.Security;
using Etcd.Server.Tls.Trust;
using Microsoft.Extensions.Logging;

namespace Etcd.Client;

/// <summary>
/// Certificates from files that may be replaced while the client runs: each handshake checks for changes. If a file cannot be read, for example
/// because it is half written, the previous certificates stay in use. Safe for concurrent use.
/// </summary>
internal sealed class TlsMaterial
{
    private readonly EtcdTlsOptions _options;
    private readonly ReloadingPemValue<TrustAnchors> _anchors;
    private readonly ReloadingPemValue<SslStreamCertificateContext>? _identity;

    public TlsMaterial(EtcdTlsOptions options, ILogger log)
    {
        _options = options;
        _anchors = PemFiles.Anchors(options.CaFile, OnStale, options.CaData);
        if (options.ClientCertificate is { } certificate)
            _identity = new([], _ => SslStreamCertificateContext.Create(certificate, null, offline: true));
        else if (options is { CertFile: { } certFile, KeyFile: { } keyFile })
            _identity = PemFiles.Identity(certFile, keyFile, OnStale);

        void OnStale(Exception error) => ClientLog.CertificateNotReloaded(log, error);
    }

    /// <summary>The TLS options for a new connection.</summary>
    /// <param name="host">The endpoint's host.</param>
    /// <param name="onDistrust">Gets the reason if the server's certificate is rejected.</param>
    public SslClientAuthenticationOptions CreateOptions(string host, Action<string> onDistrust)
    {
        string name = string.IsNullOrEmpty(_options.ServerName) ? host : _options.ServerName;
        SslClientAuthenticationOptions ssl = _anchors.Current.ForClient(name, _options.SkipServerVerification, (_, certificateRejection) =>
        {
            if (certificateRejection is not null)
                onDistrust(Describe(certificateRejection, name));
            return certificateRejection is null;
        });
        ssl.ClientCertificateContext = _identity?.Current;
        return ssl;
    }

    private static string Describe(CertificateRejection certificateRejection, string host) => certificateRejection switch
    {
        { IsName: true } =>
            $"Its certificate is not for '{host}' ({certificateRejection.Cause}). If the certificate has another name, set EtcdTlsOptions.ServerName.",
        { Cause: CertificateErrors.UnknownAuthority } =>
            $"Its certificate is not trusted ({certificateRejection.Cause}). Its CA must be in EtcdTlsOptions.CaFile or CaData, or trusted by the system. "
            + "The server must send its intermediates: they are not downloaded.",
        _ => $"Its certificate is not trusted ({certificateRejection.Cause}).",
    };
}
