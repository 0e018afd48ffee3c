using System.Net.Security;
using System.Security.Authentication;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Etcd.Server.Tls.Trust;

/// <summary>Why a certificate is refused.</summary>
/// <param name="Cause">The cause, in the words of Go's crypto/x509.</param>
/// <param name="IsName">Whether the certificate does not name the host.</param>
internal sealed record CertificateRejection(string Cause, bool IsName = false);

/// <summary>
/// Decides whether to trust a remote certificate, for the server, the SDK and the tools, which all compile this folder. As in etcd, every certificate
/// of a CA file is a trust anchor, whether it is a root, an intermediate or a leaf. The platform builds chains and checks signatures, path lengths,
/// name constraints and critical extensions; <see cref="ChainRules"/> checks the rest. Nothing is downloaded. Immutable.
/// </summary>
/// <param name="named">The certificates of the CA file; null for the system's roots.</param>
internal sealed class TrustAnchors(X509Certificate2Collection? named)
{
    // Bounds the chains that one handshake can make us build.
    private const int CandidatesMax = 16;

    // .NET trusts only self-signed anchors, and reports one of these for a valid chain to any other.
    private const X509ChainStatusFlags NoRoot = X509ChainStatusFlags.PartialChain | X509ChainStatusFlags.UntrustedRoot;

    public static TrustAnchors OfSystem { get; } = new(null);

    /// <summary>The certificates of the CA file.</summary>
    public IEnumerable<X509Certificate2> Named => named ?? [];

    private X509Certificate2Collection? Anchors => named ?? SystemRoots.Skipped;

    /// <summary>The options for a connection to a server.</summary>
    /// <param name="host">The name or address that its certificate must have.</param>
    /// <param name="skipsVerification">Whether to trust any certificate.</param>
    /// <param name="accepts">
    /// Receives the certificate and the validation result, and makes the final decision; null to follow that result.
    /// </param>
    public SslClientAuthenticationOptions ForClient(string host, bool skipsVerification, Func<X509Certificate2, CertificateRejection?, bool>? accepts = null) => new()
    {
        TargetHost = host,
        CertificateChainPolicy = skipsVerification ? PolicyFor([]) : NewPolicy(),
        // Sessions are cached for the whole process, regardless of the anchors that they were verified with.
        AllowTlsResume = false,
        RemoteCertificateValidationCallback = (_, shown, chain, _) =>
        {
            if (shown is not X509Certificate2 leaf || chain is null)
                return false;

            CertificateRejection? certificateRejection = skipsVerification ? null : Verify(leaf, chain, host);
            return accepts?.Invoke(leaf, certificateRejection) ?? certificateRejection is null;
        },
    };

    /// <summary>The options for an HTTP handler, which names the host for each connection. A refused handshake fails with its cause.</summary>
    public SslClientAuthenticationOptions ForHttp() => new()
    {
        CertificateChainPolicy = NewPolicy(),
        AllowTlsResume = false,
        RemoteCertificateValidationCallback = (stream, shown, chain, _) => shown is X509Certificate2 leaf && chain is not null
            && (Verify(leaf, chain, ((SslStream)stream).TargetHostName) is { } certificateRejection ? throw new AuthenticationException(certificateRejection.Cause) : true),
    };

    /// <summary>The chain policy for one handshake.</summary>
    public X509ChainPolicy NewPolicy() => PolicyFor(Anchors);

    /// <summary>Returns why a certificate is refused; null if it is trusted.</summary>
    /// <param name="leaf">The remote certificate.</param>
    /// <param name="chain">Its chain, built with <see cref="NewPolicy"/>. The policy's extra store has the certificates sent with it.</param>
    /// <param name="host">The host that a server's certificate must name; null for a client's certificate.</param>
    public CertificateRejection? Verify(X509Certificate2 leaf, X509Chain chain, string? host)
    {
        var rules = new ChainRules(IsServer: host is not null, TimeProvider.System.GetUtcNow().UtcDateTime);
        try
        {
            // In Go's order, so that a certificate with several faults gets the same message.
            if (rules.CheckValidity(leaf) is { } untimely)
                return new CertificateRejection(untimely);

            // Brackets and a zone are not part of an IPv6 address.
            if (host is not null && !leaf.MatchesHostname(host.Trim('[', ']').Split('%')[0], allowWildcards: true, allowCommonName: false))
                return new CertificateRejection(CertificateErrors.OfName(leaf, host), IsName: true);

            string? cause = Anchors is { } anchors ? CheckNamed(leaf, chain, anchors, rules) : CheckSystem(chain, rules);
            return cause is null ? null : new CertificateRejection(cause);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            return new CertificateRejection($"x509: {e.Message}");
        }
    }

    // .NET on Linux refuses the extended key usage "any", so ChainRules decides. Elsewhere the flag can also mean that the system restricts a root.
    private static string? CheckSystem(X509Chain chain, ChainRules rules) =>
        CertificateErrors.Of(chain, ignored: OperatingSystem.IsLinux() ? X509ChainStatusFlags.NotValidForUsage : X509ChainStatusFlags.NoError)
        ?? rules.Check(PathOf(chain));

    private static string? CheckNamed(X509Certificate2 leaf, X509Chain chain, X509Certificate2Collection anchors, ChainRules rules)
    {
        // Usually the handshake has already found a valid chain to a root.
        if (chain.ChainStatus.Length == 0 && PathOf(chain) is [.., var root] path && anchors.Any(a => AreSame(a, root)) && rules.Check(path) is null)
            return null;

        if (anchors.Any(a => AreSame(a, leaf)))
            return CheckAnchor(leaf, [], leaf, rules);

        X509Certificate2[] sent = [.. chain.ChainPolicy.ExtraStore];
        string cause = CertificateErrors.UnknownAuthority;
        foreach (X509Certificate2 anchor in anchors.Where(a => sent.Append(leaf).Any(c => ChainRules.NamesIssuer(c, a))).Take(CandidatesMax))
        {
            if (CheckAnchor(leaf, sent, anchor, rules) is not { } found)
                return null;

            cause = cause == CertificateErrors.UnknownAuthority ? found : cause;
        }

        return cause;
    }

    private static string? CheckAnchor(X509Certificate2 leaf, X509Certificate2[] sent, X509Certificate2 anchor, ChainRules rules)
    {
        using var chain = new X509Chain { ChainPolicy = PolicyFor([anchor]) };
        chain.ChainPolicy.ExtraStore.Add(anchor);
        chain.ChainPolicy.ExtraStore.AddRange(sent);
        bool isValid = chain.Build(leaf);
        X509Certificate2[] path = PathOf(chain);
        int end = Array.FindIndex(path, c => AreSame(c, anchor)) + 1;
        if (end == 0 || (!isValid && chain.ChainStatus.Length == 0))
            return CertificateErrors.UnknownAuthority;

        // Whatever the remote side sent above the anchor must not influence the result: build again without it.
        X509Certificate2[] below = [.. sent.Where(s => path.Take(end).Any(c => AreSame(c, s)))];
        return end < path.Length && below.Length < sent.Length
            ? CheckAnchor(leaf, below, anchor, rules)
            : rules.Check(path[..end]) ?? CertificateErrors.Of(chain, ignored: NoRoot);
    }

    private static X509ChainPolicy PolicyFor(X509Certificate2Collection? anchors)
    {
        var policy = new X509ChainPolicy { RevocationMode = X509RevocationMode.NoCheck, DisableCertificateDownloads = true };
        if (anchors is not null)
        {
            policy.TrustMode = X509ChainTrustMode.CustomRootTrust;
            policy.CustomTrustStore.AddRange(anchors);
        }

        return policy;
    }

    private static X509Certificate2[] PathOf(X509Chain chain) => [.. chain.ChainElements.Select(e => e.Certificate)];

    // X509Certificate.Equals compares only the issuer and the serial number, which anyone can copy.
    private static bool AreSame(X509Certificate2 one, X509Certificate2 other) => one.RawDataMemory.Span.SequenceEqual(other.RawDataMemory.Span);
}
