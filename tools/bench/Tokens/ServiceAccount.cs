using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json;

namespace Etcd.Bench.Tokens;

/// <summary>Stands in for Kubernetes as the issuer of a pod's token.</summary>
internal static class ServiceAccount
{
    public const string User = "orders";

    private const string Issuer = "https://kubernetes.default.svc.cluster.local";
    private const string Audience = "etcd";
    private const string Subject = $"system:serviceaccount:shop:{User}";

    /// <summary>Writes a new public key to the file. Returns a token, and the value of <c>--auth-issuers</c> that accepts it.</summary>
    public static (string Token, string Issuers) Issue(string keysFile)
    {
        using var rsa = RSA.Create(2048);
        RSAParameters key = rsa.ExportParameters(includePrivateParameters: false);
        string kid = Encode(SHA256.HashData(rsa.ExportSubjectPublicKeyInfo()));
        object[] keys = [new { use = "sig", kty = "RSA", kid, alg = "RS256", n = Encode(key.Modulus!), e = Encode(key.Exponent!) }];
        File.WriteAllText(keysFile, JsonSerializer.Serialize(new { keys }));

        string signed = $"{EncodeJson(new { alg = "RS256", kid })}.{EncodeJson(Claims(DateTimeOffset.UtcNow))}";
        byte[] signature = rsa.SignData(Encoding.ASCII.GetBytes(signed), HashAlgorithmName.SHA256, RSASignaturePadding.Pkcs1);
        object[] rules = [new { claims = new { sub = Subject }, user = User }];
        object[] issuers = [new { issuer = Issuer, audience = Audience, keysFile, rules }];
        return ($"{signed}.{Encode(signature)}", JsonSerializer.Serialize(new { issuers }));
    }

    // The claims of a projected token since Kubernetes 1.30. Its size is part of the cost of each call.
    private static Dictionary<string, object> Claims(DateTimeOffset now) => new()
    {
        ["aud"] = new List<string> { Audience },
        ["exp"] = now.AddDays(1).ToUnixTimeSeconds(),
        ["iat"] = now.ToUnixTimeSeconds(),
        ["iss"] = Issuer,
        ["jti"] = Guid.NewGuid(),
        ["kubernetes.io"] = new
        {
            @namespace = "shop",
            node = new { name = "worker-pool-1-7c9f4", uid = Guid.NewGuid() },
            pod = new { name = $"{User}-6d5f8b7c94-x2k9p", uid = Guid.NewGuid() },
            serviceaccount = new { name = User, uid = Guid.NewGuid() },
        },
        ["nbf"] = now.ToUnixTimeSeconds(),
        ["sub"] = Subject,
    };

    private static string EncodeJson(object value) => Encode(JsonSerializer.SerializeToUtf8Bytes(value));

    private static string Encode(byte[] bytes) => Base64Url.EncodeToString(bytes);
}
