using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Diagnostics.ConnectionErrors;
using Etcd.Server.Tls.Trust;

namespace Etcd.Server.Tls;

/// <summary>TLS to other members, with the certificate that is current when a connection begins. Any thread.</summary>
/// <param name="tls">Protocols and ciphers. Never modified.</param>
/// <param name="own">The certificate to present; null for none.</param>
internal sealed class PeerClientTls(SslClientAuthenticationOptions tls, ReloadingPemValue<SslStreamCertificateContext>? own)
{
    /// <summary>Verifies the other members' certificates.</summary>
    public ReloadingPemValue<TrustAnchors> Anchors { get; init; } = PemFiles.Anchors(null);

    /// <summary>
    /// Further rules for the other members' certificates: they apply to the members that this one calls as well as to those that call it.
    /// </summary>
    public CertificateRules Rules { get; init; } = new([], [], "");

    /// <summary>The name that the other members' certificates must have; empty to require the host of their URL.</summary>
    public string ServerName { get; init; } = "";

    /// <summary>Whether the members use self-signed certificates, so that there is nothing to verify.</summary>
    public bool AreSelfSigned { get; init; }

    /// <summary>The certificate presented now; the same object for as long as the certificate is the same.</summary>
    public SslStreamCertificateContext? CurrentCertificate => own?.Current;

    /// <summary>Performs the TLS handshake on a connection.</summary>
    /// <param name="connection">The connection; closed if it fails.</param>
    /// <param name="host">The host of the member's URL.</param>
    /// <param name="address">The address that the host resolved to.</param>
    /// <param name="cancellation">Cancels the handshake when it takes too long.</param>
    /// <exception cref="ConnectionFailure">The handshake failed; the message says why.</exception>
    public async Task<Stream> StartAsync(Stream connection, string host, string address, CancellationToken cancellation)
    {
        string name = ServerName.Length > 0 ? ServerName : host;
        string? refusal = null;
        var secure = new PeerSslStream(connection);
        try
        {
            SslClientAuthenticationOptions options =
                Anchors.Current.ForClient(name, AreSelfSigned, (shown, certificateRejection) => (refusal = Refuse(shown, certificateRejection)) is null);
            options.EnabledSslProtocols = tls.EnabledSslProtocols;
            options.CipherSuitesPolicy = tls.CipherSuitesPolicy;
            options.ClientCertificateContext = CurrentCertificate;
            await secure.AuthenticateAsClientAsync(options, cancellation);
            return secure;
        }
        catch (Exception e) when (e is AuthenticationException or IOException or OperationCanceledException
            or CryptographicException or UnauthorizedAccessException)
        {
            await secure.DisposeAsync();
            throw new ConnectionFailure(
                refusal ?? (e is OperationCanceledException ? "net/http: TLS handshake timeout" : ConnectionErrorText.OfHandshake(e, address)), e);
        }
    }

    private string? Refuse(X509Certificate2 shown, CertificateRejection? certificateRejection) =>
        certificateRejection is not null ? CertificateErrors.Prefix + certificateRejection.Cause
        : Rules.AllowName(shown) ? null
        : CertificateErrors.NameNotAllowed;
}
