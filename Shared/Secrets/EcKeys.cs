using System.Security.Cryptography;

namespace Etcd.Server.Primitives;

/// <summary>Checks the EC private keys of TLS and of signed tokens.</summary>
internal static class EcKeys
{
    /// <summary>An EC key's file has both halves, and .NET does not check that they belong together. A corrupt one signs, but wrongly.</summary>
    public static void RequireMatchingHalves(ECDsa? key)
    {
        byte[] hash = SHA256.HashData("probe"u8);
        if (key is not null && !key.VerifyHash(hash, key.SignHash(hash)))
            throw new CryptographicException("the private key is corrupt");
    }
}
