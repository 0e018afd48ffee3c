using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Tls.Trust;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Tls;

/// <summary>
/// Issues the certificate of the client ports from --issuing-ca. A handshake renews it when it is due or the CA's files have changed, so no timer
/// can miss that. The CA vouches only for servers. Thread-safe.
/// </summary>
internal sealed class IssuingCa
{
    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(90);
    private static readonly TimeSpan RenewalAge = TimeSpan.FromDays(30);
    private static readonly TimeSpan ClockSkewMax = TimeSpan.FromDays(1);

    private readonly Lock _gate = new();
    private readonly ServerOptions _options;
    private readonly TimeProvider _clock;
    private readonly ILogger _log;
    private readonly MemberCertificate _own;
    private readonly Reloaded<Authority> _authority;

    /// <summary>Does not read the files yet.</summary>
    public IssuingCa(ServerOptions options, TimeProvider clock, ILogger log)
    {
        (_options, _clock, _log) = (options, clock, log);
        string[] ofUrls = MemberCertificate.HostsOf(
            [.. options.AdvertiseClientUrls, .. options.ListenClientUrls, .. options.ListenClientHttpUrls, .. options.ListenMetricsUrls]);
        _own = new([.. ofUrls.Union([.. options.IssuedCertHosts, "localhost", "127.0.0.1", "::1"]).Except(["", "0.0.0.0", "::"])], IsAlsoClient: false);
        string file = options.IssuingCaFile;
        _authority = options.IssuingCa is { } inline
            ? new([], _ => Load("--issuing-ca", [PemFiles.Decode("--issuing-ca", inline.Value)]))
            : new(options.IssuingCaKeyFile is "" ? [file] : [file, options.IssuingCaKeyFile], pem => Load(file, pem), e => TlsLog.NotReloaded(log, file, e.Message));
    }

    /// <summary>The CA's certificate. Throws if its files are unusable.</summary>
    public X509Certificate2 Read() => _authority.Read().Signer;

    /// <summary>The certificate to present. While the CA's files are unusable, the previous CA issues it. Throws if there is none.</summary>
    public SslStreamCertificateContext Current()
    {
        Authority authority = _authority.Current;
        lock (_gate)
        {
            // A negative age means that the clock was ahead when the certificate was issued.
            TimeSpan age = _clock.GetUtcNow() - authority.Issued.At;
            if (age >= RenewalAge || age < TimeSpan.Zero)
                authority.Issued = Issue(authority.Signer, authority.Chain);

            return authority.Issued.Certificate;
        }
    }

    private Authority Load(string name, string[] pem)
    {
        X509Certificate2 signer = PemFiles.WithKey(name, pem[0], pem[^1]);
        if (FindProblem(signer) is { } problem)
            throw new CryptographicException($"{name}: {problem}");

        X509Certificate2Collection chain = PemFiles.Certificates(name, pem[0]);
        return new Authority(signer, chain) { Issued = Issue(signer, chain) };
    }

    // A CA that is not valid yet is accepted: the clock of the machine that made it may be ahead.
    private string? FindProblem(X509Certificate2 signer) =>
        !ChainRules.CanIssue(signer) ? "the first certificate is not a CA"
        : signer.NotAfter < _clock.GetUtcNow() ? "the CA has expired"
        : IsIn(_options.TrustedCaFile, signer) || IsIn(_options.PeerTrustedCaFile, signer)
            ? "the issuing CA must not be in --trusted-ca-file or --peer-trusted-ca-file; use another CA for clients and peers"
        : null;

    private bool IsIn(string caFile, X509Certificate2 signer) =>
        TlsFiles.Of(_options).Anchors(caFile).Current.Named.Any(trusted => trusted.GetPublicKeyString() == signer.GetPublicKeyString());

    private (SslStreamCertificateContext, DateTimeOffset) Issue(X509Certificate2 signer, X509Certificate2Collection chain)
    {
        DateTimeOffset now = _clock.GetUtcNow();
        SslStreamCertificateContext issued = _own.Issue(signer, chain, now - ClockSkewMax, now + Lifetime);
        TlsLog.CertificateIssued(_log, signer.Subject, _own.Hosts);
        return (issued, now);
    }

    private sealed record Authority(X509Certificate2 Signer, X509Certificate2Collection Chain)
    {
        public required (SslStreamCertificateContext Certificate, DateTimeOffset At) Issued { get; set; }
    }
}
