using System.Buffers.Text;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Hosting.Flags;
using Etcd.Server.Tls.Trust;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Tls;

/// <summary>
/// Issues the certificate of the client ports from --issuing-ca. Each handshake checks whether the certificate is due for renewal or
/// the CA's files have changed, so no timer is needed. The CA is used for server certificates only. Thread-safe.
/// </summary>
internal sealed class IssuingCa
{
    private const string SharedTrust =
        "the issuing CA and those above it must not be in --trusted-ca-file or --peer-trusted-ca-file; to show that, append them up to the root";

    private static readonly TimeSpan Lifetime = TimeSpan.FromDays(90);
    private static readonly TimeSpan RenewalAge = TimeSpan.FromDays(30);
    private static readonly TimeSpan ClockSkewMax = TimeSpan.FromDays(1);

    private readonly Lock _gate = new();
    private readonly ServerOptions _options;
    private readonly TimeProvider _clock;
    private readonly ILogger _log;
    private readonly MemberCertificate _own;
    private readonly ReloadingPemValue<LoadedCa> _authority;
    private bool _hasLoaded;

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
            : new(options.IssuingCaKeyFile is "" ? [file] : [file, options.IssuingCaKeyFile], pem => Load(file, pem), e => TlsLogMessages.NotReloaded(log, file, e.Message));
    }

    /// <summary>Reads the CA's certificate chain. Throws if its files are unusable, or if a trusted CA file now includes the CA.</summary>
    public X509Certificate2Collection Read() =>
        _authority.Read().Chain is var chain && VouchesForCallers(chain) ? throw new CryptographicException(SharedTrust) : chain;

    /// <summary>The certificate to present. While the CA's files are unusable, the previous CA issues it. Throws if there is none.</summary>
    public SslStreamCertificateContext Current()
    {
        LoadedCa loadedCa = _authority.Current;
        lock (_gate)
        {
            // A negative age means that the clock was ahead when the certificate was issued.
            TimeSpan age = _clock.GetUtcNow() - loadedCa.Issued.At;
            if (age >= RenewalAge || age < TimeSpan.Zero)
                loadedCa.Issued = Issue(loadedCa.Chain);

            return loadedCa.Issued.Certificate;
        }
    }

    private LoadedCa Load(string name, string[] contents)
    {
        // A file may hold the value of --issuing-ca.
        string[] pem = [.. contents.Select(text => Base64.IsValid(text.AsSpan()) ? PemFiles.Decode(name, text) : text)];
        X509Certificate2 signer = PemFiles.WithKey(name, pem[0], pem[^1]);
        X509Certificate2Collection chain = [signer];
        X509Certificate2Collection all = PemFiles.Certificates(name, pem[0]);
        while (all.FirstOrDefault(c => ChainRules.NamesIssuer(chain[^1], c) && !ChainRules.NamesIssuer(chain[^1], chain[^1]) && !chain.Contains(c)) is { } above)
            chain.Add(above);

        if (FindProblem(chain) is { } problem)
            throw new CryptographicException($"{name}: {problem}");

        _hasLoaded = true;
        return new LoadedCa(chain) { Issued = Issue(chain) };
    }

    private string? FindProblem(X509Certificate2Collection chain)
    {
        DateTimeOffset now = _clock.GetUtcNow();
        return !ChainRules.CanIssue(chain[0]) ? "the first certificate is not a CA"
            : chain.Any(c => c.NotAfter < now) ? "the CA has expired"
            // Startup must not depend on the clock of the machine that created the CA. A running member can keep the previous CA and wait.
            : _hasLoaded && chain.Any(c => c.NotBefore > now) ? "the CA is not valid yet"
            : !chain.All(new ChainRules(IsServer: true, now.UtcDateTime).AllowsUsage) ? "the CA's extended key usage excludes servers"
            : VouchesForCallers(chain) ? SharedTrust
            : null;
    }

    // The peers' file also verifies the listeners that a member dials, so a CA for servers only is no safer there.
    private bool VouchesForCallers(X509Certificate2Collection chain) => MayBeTrustedBy(_options.PeerTrustedCaFile, chain)
        || (new ChainRules(IsServer: false, default).AllowsUsage(chain[0]) && MayBeTrustedBy(_options.TrustedCaFile, chain));

    // A chain without its root could lead to any anchor.
    private bool MayBeTrustedBy(string file, X509Certificate2Collection chain) => TlsFiles.Of(_options).Anchors(file).Current.Named
        .Any(trusted => !ChainRules.NamesIssuer(chain[^1], chain[^1]) || chain.Any(c => c.GetPublicKeyString() == trusted.GetPublicKeyString()));

    private (SslStreamCertificateContext, DateTimeOffset) Issue(X509Certificate2Collection chain)
    {
        DateTimeOffset now = _clock.GetUtcNow();
        SslStreamCertificateContext issued = _own.Issue(chain[0], chain, now - ClockSkewMax, now + Lifetime);
        TlsLogMessages.CertificateIssued(_log, chain[0].Subject, _own.Hosts);
        return (issued, now);
    }

    private sealed record LoadedCa(X509Certificate2Collection Chain)
    {
        public required (SslStreamCertificateContext Certificate, DateTimeOffset At) Issued { get; set; }
    }
}
