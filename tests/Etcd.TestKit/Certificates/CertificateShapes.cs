using System.Net;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Etcd.TestKit.Certificates;

/// <summary>Certificate hierarchies, each with its verdict. They are unrelated, so one CA file can hold the anchors of all.</summary>
internal static class CertificateShapes
{
    private const string Unknown = "signed by unknown authority";
    private const string Untimely = "expired or is not yet valid";
    private const string Usage = "incompatible key usage";
    private const string Name = "not authorized to sign for this name";
    private const string Critical = "unhandled critical extension";
    private const int Expired = -3;
    private const int Future = 1;

    private static readonly Lazy<Dictionary<string, CertificateShape>> Shapes = new(() => Pinned().Concat(Hierarchies())
        .Concat(Anchored(null).Select(s => ("root: " + s.Name, s.Shape)))
        .Concat(Anchored(Ca(null)).Select(s => ("intermediate: " + s.Name, s.Shape)))
        .ToDictionary());

    public static IReadOnlyDictionary<string, CertificateShape> All => Shapes.Value;

    public static X509Extension AnyUsage => new X509EnhancedKeyUsageExtension([new Oid("2.5.29.37.0")], critical: false);

    private static X509Extension CodeSigning => new X509EnhancedKeyUsageExtension([new Oid("1.3.6.1.5.5.7.3.3")], critical: false);

    private static X509Extension IsCa => X509BasicConstraintsExtension.CreateForCertificateAuthority();

    private static X509Extension NoCa => X509BasicConstraintsExtension.CreateForEndEntity();

    private static X509Extension SignsOnly => new X509KeyUsageExtension(X509KeyUsageFlags.DigitalSignature, critical: true);

    private static X509Extension UnknownCritical => new("1.3.6.1.4.1.32473.1", [5, 0], critical: true);

    public static IssuedCertificate Ca(IssuedCertificate? issuer, params X509Extension[] extensions) => IssuedCertificate.By(issuer, [IsCa, .. extensions]);

    /// <summary>A certificate for localhost and 127.0.0.1.</summary>
    public static IssuedCertificate Leaf(IssuedCertificate? issuer, params X509Extension[] extensions) => IssuedCertificate.By(issuer, [Names(), .. extensions]);

    /// <summary>A leaf directly under a trust anchor.</summary>
    public static CertificateShape Under(IssuedCertificate anchor, string? refusal = null, params X509Extension[] extensions) =>
        new([anchor], [Leaf(anchor, extensions)], refusal);

    /// <summary>The same rules hold whether the anchor is a root or has an issuer that is not in the CA file.</summary>
    private static IEnumerable<(string Name, CertificateShape Shape)> Anchored(IssuedCertificate? parent)
    {
        IssuedCertificate ca = Ca(parent);
        var lookalike = IssuedCertificate.By(parent, [IsCa], subject: ca.Certificate.Subject);
        var last = IssuedCertificate.By(parent, [X509BasicConstraintsExtension.CreateForCertificateAuthority(0)]);
        return
        [
            ("leaf", Under(ca)),
            ("through a CA", Through(ca, Ca(ca))),
            ("through a CA that is not sent", new([ca], [Leaf(Ca(ca))], Unknown)),
            ("forged leaf", new([ca], [Leaf(lookalike)], Unknown)),
            ("forged CA", Through(ca, Ca(lookalike), Unknown)),
            ("lookalike of the anchor", Through(ca, lookalike, Unknown)),
            ("expired leaf", new([ca], [IssuedCertificate.By(ca, [Names()], Expired)], Untimely)),
            ("expired CA", Through(ca, IssuedCertificate.By(ca, [IsCa], Expired), Untimely)),
            ("expired anchor", Under(IssuedCertificate.By(parent, [IsCa], Expired), Untimely)),
            ("future anchor", Under(IssuedCertificate.By(parent, [IsCa], Future), Untimely)),
            ("through a leaf", Through(ca, Leaf(ca, NoCa), Unknown)),
            ("through version 1", Through(ca, IssuedCertificate.Version1(ca), Unknown)),
            ("anchor of version 1", Under(IssuedCertificate.Version1(parent), parent is null ? null : Unknown) with { EtcdAccepts = true }),
            ("anchor is no CA", Under(Leaf(parent, NoCa), Unknown)),
            ("anchor without basic constraints", Under(Leaf(parent, new X509KeyUsageExtension(X509KeyUsageFlags.KeyCertSign, true)), Unknown)),
            ("CA without keyCertSign", Through(ca, Ca(ca, SignsOnly), Unknown)),
            ("anchor without keyCertSign", Under(Ca(parent, SignsOnly), Unknown)),
            ("within the path length", Under(last)),
            ("beyond the path length", Through(last, Ca(last), "path length")),
            ("permitted name", Under(Ca(parent, Constraint("localhost")))),
            ("name not permitted", Under(Ca(parent, Constraint("other.test")), Name)),
            ("name not permitted by a CA", Through(ca, Ca(ca, Constraint("other.test")), Name)),
            ("excluded name", Under(Ca(parent, Constraint("localhost", excludes: true)), Name)),
            ("any usage", Under(ca, null, AnyUsage)),
            ("anchor for any usage", Under(Ca(parent, AnyUsage))),
            ("leaf for code signing", Under(ca, Usage, CodeSigning)),
            ("anchor for code signing", Under(Ca(parent, CodeSigning), Usage, AnyUsage)),
            ("unknown critical extension", Under(ca, Critical, UnknownCritical)),
            ("anchor with an unknown critical extension", Under(Ca(parent, UnknownCritical), Critical)),
            ("common name only", new([ca], [IssuedCertificate.By(ca, [NoCa], subject: "CN=localhost")]) { ServerRefusal = "legacy Common Name" }),
            ("another host", new([ca], [IssuedCertificate.By(ca, [Names("other.test")], subject: "CN=localhost")]) { ServerRefusal = "not localhost" }),
        ];
    }

    private static IEnumerable<(string Name, CertificateShape Shape)> Pinned()
    {
        IssuedCertificate ca = Ca(null);
        IssuedCertificate leaf = Leaf(ca);
        return
        [
            ("pinned", Pin(leaf)),
            ("pinned: sent with its CA", new([leaf], [leaf, ca])),
            ("pinned: self-signed", Pin(Leaf(null, NoCa, SignsOnly))),
            ("pinned: sibling", new([leaf], [Leaf(ca), leaf, ca], Unknown)),
            ("pinned: lookalike", new([leaf], [IssuedCertificate.By(ca, [Names()], subject: leaf.Certificate.Subject)], Unknown)),
            ("pinned: expired", Pin(IssuedCertificate.By(ca, [Names()], Expired), Untimely)),
            ("pinned: for code signing", Pin(Leaf(ca, CodeSigning), Usage)),
            ("pinned: unknown critical extension", Pin(Leaf(ca, UnknownCritical), Critical)),
        ];

        static CertificateShape Pin(IssuedCertificate pinned, string? refusal = null) => new([pinned], [pinned], refusal);
    }

    private static IEnumerable<(string Name, CertificateShape Shape)> Hierarchies()
    {
        IssuedCertificate root = Ca(null);
        (IssuedCertificate ca, IssuedCertificate sibling) = (Ca(root), Ca(root));
        var expired = IssuedCertificate.By(null, [IsCa], Expired);
        IssuedCertificate survivor = Ca(expired);
        var old = IssuedCertificate.By(root, [IsCa], Expired);
        var renewed = IssuedCertificate.By(root, [IsCa], subject: old.Certificate.Subject, key: old.Key);
        IssuedCertificate first = Ca(null);
        var second = IssuedCertificate.By(null, [IsCa], subject: first.Certificate.Subject);
        return
        [
            ("intermediate sent with its root", new([ca], [Leaf(ca), ca, root])),
            ("sibling of the intermediate", new([ca], [Leaf(sibling), sibling, ca, Leaf(ca), root], Unknown)),
            ("parent of the intermediate", new([ca], [Leaf(root), ca, root], Unknown)),
            ("intermediate beside its expired root", new([expired, survivor], [Leaf(survivor), survivor, expired])),
            ("renewed CA beside the expired one", new([old, renewed], [Leaf(renewed), old])),
            ("first of two roots of one name", new([first, second], [Leaf(first)])),
            ("second of two roots of one name", new([first, second], [Leaf(second)])),
        ];
    }

    private static CertificateShape Through(IssuedCertificate anchor, IssuedCertificate issuer, string? refusal = null) => new([anchor], [Leaf(issuer), issuer], refusal);

    private static X509Extension Names(string host = "localhost")
    {
        var names = new SubjectAlternativeNameBuilder();
        names.AddDnsName(host);
        names.AddIpAddress(IPAddress.Loopback);
        return names.Build();
    }

    /// <summary>RFC 5280, section 4.2.1.10: SEQUENCE { [0] permitted or [1] excluded { SEQUENCE { [2] dNSName } } }.</summary>
    private static X509Extension Constraint(string domain, bool excludes = false)
    {
        return new("2.5.29.30", Der(0x30, Der(excludes ? 0xA1 : 0xA0, Der(0x30, Der(0x82, Encoding.ASCII.GetBytes(domain))))), critical: true);

        static byte[] Der(int tag, byte[] content) => [(byte)tag, (byte)content.Length, .. content];
    }
}
