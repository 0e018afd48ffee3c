using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Etcd.Server.Primitives;

namespace Etcd.Configuration.Formats;

/// <summary>Reads RSA keys. Failures are <see cref="EtcdConfigurationException"/>s that quote no key.</summary>
internal static class PemKeys
{
    private const int BitsMin = 2048;

    /// <summary>The JWK thumbprint (RFC 7638).</summary>
    public static string IdOf(RSA key)
    {
        RSAParameters numbers = key.ExportParameters(includePrivateParameters: false);
        string jwk = $$"""{"e":"{{Encode(numbers.Exponent)}}","kty":"RSA","n":"{{Encode(numbers.Modulus)}}"}""";
        return Base64Url.EncodeToString(SHA256.HashData(Encoding.ASCII.GetBytes(jwk)));

        static string Encode(ReadOnlySpan<byte> number) => Base64Url.EncodeToString(number.TrimStart((byte)0));
    }

    public static string ReadFile(string path)
    {
        // The path may be a key that was passed by mistake, and the file error would quote it.
        if (path.Length > 1024 || path.Contains("-----", StringComparison.Ordinal))
            throw new EtcdConfigurationException("A key was given in place of the path of its file.");
        try
        {
            return File.ReadAllText(path);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException or ArgumentException)
        {
            throw new EtcdConfigurationException($"The key file '{path}' cannot be read: {e.Message}", e);
        }
    }

    /// <param name="text">PEM, or the base64 of it, which fits on one line.</param>
    /// <param name="kind">PRIVATE or PUBLIC.</param>
    /// <param name="origin">Names the text in errors.</param>
    public static List<RSA> Parse(string text, string kind, string origin)
    {
        List<RSA> keys = [];
        try
        {
            string pem = Base64.IsValid(text) ? TextInput.FromBase64(text) : text;
            if (kind == "PUBLIC" && pem.Contains("PRIVATE KEY", StringComparison.Ordinal))
                throw new EtcdConfigurationException($"{origin} has a private key. Use only its public key: openssl pkey -in FILE -pubout");
            // Concatenated files may have a byte order mark or no line end between them.
            string[] blocks = pem.Replace('\uFEFF', '\n').Split("-----BEGIN ");
            foreach (string block in blocks.Where(block => block.Contains($"{kind} KEY-----", StringComparison.Ordinal)))
            {
                keys.Add(RSA.Create());
                keys[^1].ImportFromPem("-----BEGIN " + block);
            }

            return keys.Count > 0 && keys.TrueForAll(static key => key.KeySize >= BitsMin) ? keys : throw new FormatException();
        }
        catch (Exception e) when (e is FormatException or ArgumentException or CryptographicException)
        {
            keys.ForEach(static key => key.Dispose());
            throw new EtcdConfigurationException(
                $"{origin} is not an RSA {kind} KEY of at least {BitsMin} bits, in PEM format and without a passphrase.");
        }
    }
}
