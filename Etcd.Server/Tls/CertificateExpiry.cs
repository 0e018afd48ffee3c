using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Hosting.Flags;

namespace Etcd.Server.Tls;

/// <summary>When the certificates in a member's files expire. Thread-safe.</summary>
internal sealed class CertificateExpiry
{
    private readonly List<(string Flag, Func<IEnumerable<X509Certificate2>> Certificates)> _files = [];

    /// <summary>Does not read the files yet.</summary>
    public CertificateExpiry(ServerOptions options)
    {
        var files = TlsFiles.Of(options);
        AddOwn("cert-file", options.CertFile, options.KeyFile);
        AddOwn("peer-cert-file", options.PeerCertFile, options.PeerKeyFile);
        AddOwn("peer-client-cert-file", options.PeerClientCertFile, options.PeerClientKeyFile);
        AddTrusted("trusted-ca-file", options.TrustedCaFile);
        AddTrusted("peer-trusted-ca-file", options.PeerTrustedCaFile);
        if (files.Issuer(options) is { } issuer)
            _files.Add((options.IssuingCa is null ? "issuing-ca-file" : "issuing-ca", issuer.Read));

        void AddOwn(string flag, string certFile, string keyFile)
        {
            if (certFile.Length > 0 && keyFile.Length > 0)
                _files.Add((flag, () => Presented(files.Identity(certFile, keyFile).Read())));
        }

        void AddTrusted(string flag, string caFile)
        {
            if (caFile.Length > 0)
                _files.Add((flag, () => files.Anchors(caFile).Read().Named));
        }

        static IEnumerable<X509Certificate2> Presented(SslStreamCertificateContext own) => own.IntermediateCertificates.Append(own.TargetCertificate);
    }

    /// <summary>
    /// The earliest expiry in each flag's file. It is 0 while the file or its key is unusable: the member then keeps its previous certificate, so a
    /// failed renewal must not silence the alert.
    /// </summary>
    public IEnumerable<(string Flag, double UnixSeconds)> Read() => _files.Select(file => (file.Flag, Earliest(file.Certificates)));

    private static double Earliest(Func<IEnumerable<X509Certificate2>> certificates)
    {
        try
        {
            return (certificates().Min(c => c.NotAfter.ToUniversalTime()) - DateTime.UnixEpoch).TotalSeconds;
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or CryptographicException)
        {
            return 0;
        }
    }
}
