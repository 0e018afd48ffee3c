using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Etcd.Server.Primitives;
using Microsoft.IdentityModel.Tokens;

namespace Etcd.Server.Auth.Tokens;

/// <summary>Creates keys for the algorithms of RFC 7518 that .NET supports: HS, RS, PS and ES with 256, 384 and 512 bits.</summary>
internal static class JwtKeys
{
    /// <summary>Creates a key.</summary>
    /// <param name="algorithm">The algorithm's name.</param>
    /// <param name="publicKey">The content of the public key file; null if there is none.</param>
    /// <param name="privateKey">The content of the private key file, or the shared secret for HS; null if there is none.</param>
    /// <exception cref="FormatException">Unknown algorithm, or the keys do not fit it; the message is for the operator.</exception>
    public static JwtKey Make(string algorithm, byte[]? publicKey, byte[]? privateKey)
    {
        ArgumentNullException.ThrowIfNull(algorithm);
        try
        {
            SecurityKey key = algorithm switch
            {
                "EdDSA" => throw new FormatException("auth: invalid auth signature method: .NET has no Ed25519; use RS, PS, ES or HS"),
                "HS256" or "HS384" or "HS512" => Secret(privateKey),
                "RS256" or "RS384" or "RS512" or "PS256" or "PS384" or "PS512" =>
                    new RsaSecurityKey(Pair(publicKey, privateKey, RSA.Create, static certificate => certificate.GetRSAPublicKey())),
                "ES256" or "ES384" or "ES512" => Curve(algorithm, publicKey, privateKey),
                _ => throw new FormatException("auth: invalid auth signature method"),
            };
            // The default cache is process-wide, and would keep using a key that another member in this process has disposed.
            key.CryptoProviderFactory = new CryptoProviderFactory { CacheSignatureProviders = false };
            return new JwtKey(algorithm, key, CanSign: privateKey is not null);
        }
        catch (Exception e) when (e is CryptographicException or ArgumentException)
        {
            throw new FormatException("auth: invalid auth options: the key is corrupt, or is not unencrypted PEM of the kind that sign-method needs", e);
        }
    }

    private static SymmetricSecurityKey Secret(byte[]? secret)
    {
        if (secret is not { Length: > 0 })
            throw new FormatException("auth: missing key data");

        // etcd accepts short secrets, and IdentityModel does not. HMAC pads a key with zeros to its block size, at least 64 bytes
        // (RFC 2104, section 2), so this padding does not change the signature.
        Array.Resize(ref secret, Math.Max(secret.Length, 64));
        return new SymmetricSecurityKey(secret);
    }

    private static ECDsaSecurityKey Curve(string algorithm, byte[]? publicKey, byte[]? privateKey)
    {
        var key = new ECDsaSecurityKey(Pair(publicKey, privateKey, ECDsa.Create, static certificate => certificate.GetECDsaPublicKey()));
        int bits = algorithm == "ES512" ? 521 : int.Parse(algorithm.AsSpan(2), System.Globalization.CultureInfo.InvariantCulture);
        return key.KeySize == bits ? key : throw new FormatException($"auth: invalid auth options: {algorithm} needs a key of {bits} bits");
    }

    private static T Pair<T>(byte[]? publicKey, byte[]? privateKey, Func<T> create, Func<X509Certificate2, T?> ofCertificate)
        where T : AsymmetricAlgorithm
    {
        T? open = publicKey is null ? null : ReadPublic(TextInput.DecodePem(publicKey), create, ofCertificate);
        T? secret = privateKey is null ? null : Import(create(), TextInput.DecodePem(privateKey));
        if (secret is null && open is null)
            throw new FormatException("auth: missing key data");

        EcKeys.RequireMatchingHalves(secret as ECDsa);
        if (secret is not null && open is not null && !secret.ExportSubjectPublicKeyInfo().AsSpan().SequenceEqual(open.ExportSubjectPublicKeyInfo()))
            throw new FormatException("auth: public and private keys don't match");

        if (secret is not null)
            open?.Dispose();

        return secret ?? open!;
    }

    private static T ReadPublic<T>(string pem, Func<T> create, Func<X509Certificate2, T?> ofCertificate)
        where T : AsymmetricAlgorithm
    {
        if (!pem.Contains("-----BEGIN CERTIFICATE-----", StringComparison.Ordinal))
            return Import(create(), pem);

        using var certificate = X509Certificate2.CreateFromPem(pem);
        return ofCertificate(certificate) ?? throw new CryptographicException("the certificate is for another algorithm");
    }

    private static T Import<T>(T key, string pem)
        where T : AsymmetricAlgorithm
    {
        key.ImportFromPem(pem);
        return key;
    }
}
