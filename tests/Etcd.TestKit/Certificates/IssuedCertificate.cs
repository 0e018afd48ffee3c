using System.Formats.Asn1;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;

namespace Etcd.TestKit.Certificates;

/// <summary>A certificate with its key. Unlike a real CA, it signs anything.</summary>
internal sealed record IssuedCertificate(X509Certificate2 Certificate, ECDsa Key)
{
    public string Pem => Certificate.ExportCertificatePem() + "\n";

    /// <summary>Creates a certificate that is valid for two days.</summary>
    /// <param name="issuer">Signs it; null for a self-signed one.</param>
    /// <param name="extensions">All its extensions.</param>
    /// <param name="fromDays">The start of its validity, from now.</param>
    /// <param name="subject">Its name; null for a unique one.</param>
    /// <param name="key">Its key; null for a new one.</param>
    public static IssuedCertificate By(IssuedCertificate? issuer, X509Extension[] extensions, int fromDays = -1, string? subject = null, ECDsa? key = null)
    {
        key ??= ECDsa.Create(ECCurve.NamedCurves.nistP256);
        var request = new CertificateRequest(subject ?? $"CN={Guid.NewGuid():N}", key, HashAlgorithmName.SHA256);
        foreach (X509Extension extension in extensions)
            request.CertificateExtensions.Add(extension);

        DateTimeOffset from = DateTimeOffset.UtcNow.AddDays(fromDays);
        var signer = X509SignatureGenerator.CreateForECDsa(issuer?.Key ?? key);
        // One serial number for all, so that lookalikes differ from the original only in their keys.
        return new IssuedCertificate(request.Create(issuer?.Certificate.SubjectName ?? request.SubjectName, signer, from, from.AddDays(2), [1]), key);
    }

    /// <summary>A version 1 certificate, as older versions of <c>openssl x509 -req</c> write. It cannot say whether it is a CA.</summary>
    public static IssuedCertificate Version1(IssuedCertificate? issuer)
    {
        IssuedCertificate plain = By(issuer, []);
        AsnReader original = new AsnReader(plain.Certificate.RawData, AsnEncodingRules.DER).ReadSequence();
        AsnReader fields = original.ReadSequence();
        // Omit the version, which defaults to 1.
        fields.ReadEncodedValue();
        var signed = new AsnWriter(AsnEncodingRules.DER);
        using (signed.PushSequence())
        {
            while (fields.HasData)
                signed.WriteEncodedValue(fields.ReadEncodedValue().Span);
        }

        var whole = new AsnWriter(AsnEncodingRules.DER);
        using (whole.PushSequence())
        {
            signed.CopyTo(whole);
            whole.WriteEncodedValue(original.ReadEncodedValue().Span);
            whole.WriteBitString((issuer ?? plain).Key.SignData(signed.Encode(), HashAlgorithmName.SHA256, DSASignatureFormat.Rfc3279DerSequence));
        }

        return plain with { Certificate = X509CertificateLoader.LoadCertificate(whole.Encode()) };
    }
}
