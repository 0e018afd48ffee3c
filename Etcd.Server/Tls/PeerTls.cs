using System.Net;
using System.Net.Security;
using System.Security.Cryptography;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Hosting.Listeners;
using Etcd.Server.Io;
using Etcd.Server.Tls.Trust;
using Etcd.Server.Wal;

namespace Etcd.Server.Tls;

/// <summary>TLS between members: each uses the same certificate as a server and as a client, unless flags name two.</summary>
internal static class PeerTls
{
    /// <summary>The TLS settings for Kestrel; null if no peer URL uses TLS.</summary>
    /// <exception cref="CryptographicException">A file holds no certificate or key.</exception>
    public static TlsPort? ForServer(ServerOptions options)
    {
        if (!options.ListenPeerUrls.Any(u => u.IsTls))
            return null;

        // Whoever has the secret can issue a certificate for any address, so checking the client's would only make it wait for DNS.
        if (TlsFiles.Derived(options) is { } derived)
            return new TlsPort(ClientTls.For(() => derived.Own.Current, derived.Anchors, Rules(options), TlsRules.Of(options)));

        ReloadingPemValue<SslStreamCertificateContext> own = TlsFiles.Of(options).Identity(options.PeerCertFile, options.PeerKeyFile).Checked();
        return new TlsPort(ClientTls.For(
            () => own.Current,
            ClientTls.ClientTrustAnchors(options, options.PeerClientCertAuth, options.PeerTrustedCaFile),
            Rules(options),
            TlsRules.Of(options)))
        {
            Admit = options.PeerSkipClientSanVerification ? null : PeerSanCheck.OfSystem.RefuseAsync,
        };
    }

    /// <summary>Whether other machines can use a peer port without a certificate from a CA that the member names.</summary>
    public static bool IsOpen(ServerOptions options) => options.ListenPeerUrls
        .Where(static url => !url.IsUnix && url.Host != "localhost" && !(IPAddress.TryParse(url.Host, out IPAddress? ip) && IPAddress.IsLoopback(ip)))
        .Any(url => !url.IsTls || options is { JoinSecret: null, PeerTrustedCaFile: "" });

    /// <summary>The TLS settings for connections to other members.</summary>
    /// <exception cref="CryptographicException">A file holds no certificate or key.</exception>
    public static PeerClientTls ForClient(ServerOptions options)
    {
        var rules = TlsRules.Of(options);
        var protocols = new SslClientAuthenticationOptions { EnabledSslProtocols = rules.Protocols, CipherSuitesPolicy = rules.Ciphers };
        if (TlsFiles.Derived(options) is { } derived)
            return new PeerClientTls(protocols, derived.Own) { Anchors = derived.Anchors };

        (string certFile, string keyFile) = options.PeerClientCertFile.Length > 0
            ? (options.PeerClientCertFile, options.PeerClientKeyFile)
            : (options.PeerCertFile, options.PeerKeyFile);
        ReloadingPemValue<TrustAnchors> anchors = TlsFiles.Of(options).Anchors(options.PeerTrustedCaFile);
        return new PeerClientTls(protocols, certFile.Length > 0 ? TlsFiles.Of(options).Identity(certFile, keyFile).Checked() : null)
        {
            // A member without peer TLS may have a placeholder for its CA file.
            Anchors = certFile.Length > 0 ? anchors.Checked() : anchors,
            Rules = Rules(options),
            ServerName = options.PeerServerName,
            AreSelfSigned = options.PeersAreSelfSigned,
        };
    }

    /// <summary>
    /// Sets the name that the other members' certificates must have: the domain whose SRV records were used for discovery, so that forged
    /// records gain nothing, unless the members have a trusted CA of their own. As in etcd, a member with data checks the hosts of the
    /// URLs instead.
    /// </summary>
    public static ServerOptions NamePeers(ServerOptions options, IFileSystem files) =>
        options.DiscoverySrv.Length > 0 && options.PeerTrustedCaFile.Length == 0 && !WriteAheadLog.Exists(files, options.EffectiveWalDir)
            ? options with { PeerServerName = options.DiscoverySrv }
            : options;

    private static CertificateRules Rules(ServerOptions options) =>
        new(options.PeerCertAllowedCns, options.PeerCertAllowedHostnames, options.PeerCrlFile);
}
