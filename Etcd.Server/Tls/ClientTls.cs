using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Hosting.Listeners;
using Etcd.Server.Primitives;
using Etcd.Server.Tls.Trust;
using Microsoft.AspNetCore.Server.Kestrel.Https;

namespace Etcd.Server.Tls;

/// <summary>TLS on a port: the server's certificate, and which clients are accepted.</summary>
internal static class ClientTls
{
    /// <summary>The TLS settings for Kestrel; null if no URL uses TLS.</summary>
    /// <exception cref="CryptographicException">A file holds no certificate or key.</exception>
    public static TlsPort? For(ServerOptions options, IReadOnlyList<EtcdUrl> urls) => urls.Any(u => u.IsTls)
        ? new TlsPort(For(
            OwnCertificate(options),
            ClientTrustAnchors(options, options.ClientCertAuth, options.TrustedCaFile),
            new CertificateRules([], options.ClientCertAllowedHostnames, options.ClientCrlFile),
            TlsRules.Of(options)))
        : null;

    /// <summary>Configures Kestrel to present a certificate and to request the clients'.</summary>
    /// <param name="own">The server's certificate.</param>
    /// <param name="trust">Verifies the clients' certificates; null to request none.</param>
    /// <param name="rules">Further rules for the clients' certificates.</param>
    /// <param name="tls">The permitted protocols and ciphers.</param>
    public static Action<HttpsConnectionAdapterOptions> For(
        Func<SslStreamCertificateContext> own, ReloadingPemValue<TrustAnchors>? trust, CertificateRules rules, TlsRules tls) => https =>
    {
        // Kestrel requires a certificate or a selector. Given a certificate, it would refuse the extended key usage "any", and download
        // intermediates and OCSP responses. So it gets a selector, which each connection replaces.
        https.ServerCertificateSelector = static (_, _) => null;
        https.SslProtocols = tls.Protocols;
        https.OnAuthenticate = (connection, ssl) =>
        {
            ssl.ServerCertificateSelectionCallback = null;
            ssl.ServerCertificateContext = own();
            ssl.CipherSuitesPolicy = tls.Ciphers;
            if (trust?.Current is { } anchors)
            {
                // Kestrel's own client certificate settings do not suffice: a refusal would say neither whose certificate it was nor that none was
                // sent.
                ssl.ClientCertificateRequired = true;
                ssl.CertificateChainPolicy = anchors.NewPolicy();
                // A resumed session has the client's certificate but not the intermediates that were sent with it, which the chain may need.
                ssl.AllowTlsResume = false;
                ssl.RemoteCertificateValidationCallback = (_, shown, chain, _) =>
                {
                    string? refusal = Refuse(shown as X509Certificate2, chain, anchors, rules);
                    if (connection.Features.Get<TlsHandshakeResult>() is { } tlsHandshakeResult)
                        tlsHandshakeResult.Refusal = refusal;

                    return refusal is null;
                };
            }
        };
    };

    /// <summary>
    /// How to verify client certificates; null to not request them. As in etcd, a CA file makes the server request certificates, with or
    /// without --client-cert-auth. With that flag and no CA file, the system's CAs are trusted.
    /// </summary>
    /// <param name="options">The flags.</param>
    /// <param name="asks">Whether --client-cert-auth is set.</param>
    /// <param name="trustedCaFile">The CA file; empty if there is none.</param>
    /// <exception cref="CryptographicException">The file holds no certificate.</exception>
    public static ReloadingPemValue<TrustAnchors>? ClientTrustAnchors(ServerOptions options, bool asks, string trustedCaFile) =>
        asks || trustedCaFile.Length > 0 ? TlsFiles.Of(options).Anchors(trustedCaFile).Checked() : null;

    /// <summary>
    /// Whether members with these flags accept TLS at their plaintext URLs. A member with only TLS and a supplied certificate says nothing about
    /// the others, which may have no TLS at all.
    /// </summary>
    public static bool IsAtPlaintextUrls(ServerOptions options)
    {
        ILookup<bool, EtcdUrl> byTls = options.ListenClientUrls.Where(static url => !url.IsUnix).ToLookup(static url => url.IsTls);
        return (options.HasIssuingCa || byTls.Contains(false)) && byTls[false].All(url => byTls[true].Any(tls => tls.Host == url.Host && tls.Port == url.Port));
    }

    private static Func<SslStreamCertificateContext> OwnCertificate(ServerOptions options)
    {
        var files = TlsFiles.Of(options);
        if (files.Issuer(options) is { } issuer)
        {
            // A mistake must fail the start, not the first connection.
            issuer.Current();
            return issuer.Current;
        }

        ReloadingPemValue<SslStreamCertificateContext> supplied = files.Identity(options.CertFile, options.KeyFile).Checked();
        return () => supplied.Current;
    }

    /// <summary>
    /// Returns why a client's certificate is refused; null if it is accepted. It must be valid for client authentication, and chain to a
    /// trusted CA through the intermediates that the client sent.
    /// </summary>
    private static string? Refuse(X509Certificate2? client, X509Chain? chain, TrustAnchors anchors, CertificateRules rules) =>
        client is null || chain is null ? CertificateErrors.Missing
        : anchors.Verify(client, chain, host: null) is { } certificateRejection ? CertificateErrors.Prefix + certificateRejection.Cause
        : rules.AllowName(client) ? rules.FindRevoked([client, .. chain.ChainPolicy.ExtraStore], chain.ChainElements.Select(e => e.Certificate))
        : CertificateErrors.NameNotAllowed;
}
