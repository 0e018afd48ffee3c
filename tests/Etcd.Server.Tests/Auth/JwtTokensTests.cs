using System.Buffers.Text;
using System.Security.Cryptography;
using System.Text;
using Etcd.Protocol.Errors;
using Etcd.Server.Auth;
using Etcd.Server.Auth.Tokens;
using Etcd.Server.Primitives;

namespace Etcd.Server.Tests.Auth;

/// <summary>
/// Goal: JSON web tokens are made and checked as RFC 7515 and 7518 say and etcd does. Method: every algorithm there and back, tokens put
/// together by hand, and signatures checked with .NET's primitives.
/// </summary>
public sealed class JwtTokensTests
{
    // Shared, because they take long to generate.
    private static readonly Lazy<(byte[]? Open, byte[] Secret)[]> RsaPairs = new(static () => [NewKeyPair("RS256"), NewKeyPair("RS256")]);

    private readonly FakeTimeProvider _clock = new();

    public static TheoryData<string> Algorithms => ["HS256", "HS384", "HS512", "RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512"];

    [Theory]
    [MemberData(nameof(Algorithms))]
    public void Token_is_accepted_wherever_the_key_is_configured(string algorithm)
    {
        (byte[]? open, byte[] secret) = KeyPair(algorithm);
        JwtTokens signer = New(JwtKeys.Make(algorithm, null, secret));
        string token = signer.Sign("alice", 9);
        Assert.True(signer.TryFind(token, 100, out AuthInfo who));
        Assert.Equal(new AuthInfo("alice", 9), who);
        Assert.Equal(LogIndex.Zero, signer.OriginOf(token));
        Assert.Null(signer.Assign("alice", signer.NewPrefix(), new LogIndex(5)));
        Assert.False(New(JwtKeys.Make(algorithm, null, KeyPair(algorithm, other: true).Secret)).TryFind(token, 1, out _), "another key");
        if (open is null)
            return;

        JwtTokens verifier = New(JwtKeys.Make(algorithm, open, null));
        Assert.True(verifier.TryFind(token, 1, out _));
        Assert.Equal(EtcdErrors.TokenSigningVerifyOnly, Assert.Throws<EtcdErrorException>(() => verifier.Sign("alice", 9)).Error);
        Assert.True(New(JwtKeys.Make(algorithm, open, secret)).TryFind(token, 1, out _));
        Assert.Throws<FormatException>(() => JwtKeys.Make(algorithm, KeyPair(algorithm, other: true).Open, secret));
    }

    [Fact]
    public void A_corrupt_private_key_is_refused_before_it_signs_invalid_tokens()
    {
        using var key = ECDsa.Create(ECCurve.NamedCurves.nistP256);
        byte[] encoded = key.ExportECPrivateKey();
        encoded[encoded.AsSpan().IndexOf(key.ExportParameters(includePrivateParameters: true).D) + 16] ^= 1;

        Assert.Throws<FormatException>(() => JwtKeys.Make("ES256", null, PemEncoding.WriteUtf8("EC PRIVATE KEY"u8, encoded)));
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    public void Key_files_may_have_a_byte_order_mark(string encoding)
    {
        (byte[]? open, byte[] secret) = KeyPair("ES256");
        byte[] Marked(byte[] pem) => Encoding.GetEncoding(encoding).GetBytes("\uFEFF" + Encoding.UTF8.GetString(pem));

        string token = New(JwtKeys.Make("ES256", null, Marked(secret))).Sign("alice", 9);

        Assert.True(New(JwtKeys.Make("ES256", Marked(open!), null)).TryFind(token, 1, out _));
    }

    [Fact]
    public void Token_has_the_same_claims_as_in_etcd()
    {
        _clock.Advance(TimeSpan.FromSeconds(1));
        string[] parts = New(JwtKeys.Make("HS256", null, "k"u8.ToArray())).Sign("alice", 9).Split('.');
        Assert.Equal("""{"alg":"HS256","typ":"JWT"}""", Encoding.UTF8.GetString(Base64Url.DecodeFromChars(parts[0])));
        long end = _clock.GetUtcNow().ToUnixTimeSeconds() + 300;
        Assert.Equal($$"""{"exp":{{end}},"revision":9,"username":"alice"}""", Encoding.UTF8.GetString(Base64Url.DecodeFromChars(parts[1])));
    }

    [Fact]
    public void Token_expires_after_its_TTL()
    {
        JwtTokens tokens = New(JwtKeys.Make("HS256", null, "k"u8.ToArray()));
        string token = tokens.Sign("alice", 9);
        _clock.Advance(TimeSpan.FromSeconds(299));
        Assert.True(tokens.TryFind(token, 1, out _));
        _clock.Advance(TimeSpan.FromSeconds(2));
        Assert.False(tokens.TryFind(token, 1, out _));
    }

    [Theory]
    [InlineData("""{"alg":"HS256"}""", """{"username":"a","revision":1}""", true)]
    [InlineData("""{"alg":"HS256","kid":"7"}""", """{"username":"a","revision":1.0,"exp":99999999999.5,"aud":"x"}""", true)]
    [InlineData("""{"alg":"none"}""", """{"username":"a","revision":1}""", false)]
    [InlineData("""{"alg":"HS384"}""", """{"username":"a","revision":1}""", false)]
    [InlineData("""{"alg":1}""", """{"username":"a","revision":1}""", false)]
    [InlineData("""[]""", """{"username":"a","revision":1}""", false)]
    [InlineData("""{"alg":"HS256"}""", """{"revision":1}""", false)]
    [InlineData("""{"alg":"HS256"}""", """{"username":"a"}""", false)]
    [InlineData("""{"alg":"HS256"}""", """{"username":1,"revision":1}""", false)]
    [InlineData("""{"alg":"HS256"}""", """{"username":"a","revision":"1"}""", false)]
    [InlineData("""{"alg":"HS256"}""", """{"username":"a","revision":1,"exp":"x"}""", false)]
    [InlineData("""{"alg":"HS256"}""", """{"username":"a","revision":1,"nbf":99999999999}""", false)]
    [InlineData("""{"alg":"HS256"}""", """[1]""", false)]
    [InlineData("""{"alg":"HS256"}""", """nothing""", false)]
    public void Token_needs_a_valid_header_claims_and_signature(string header, string claims, bool isKnown)
    {
        JwtKey key = JwtKeys.Make("HS256", null, "k"u8.ToArray());
        string content = $"{Base64Url.EncodeToString(Encoding.UTF8.GetBytes(header))}.{Base64Url.EncodeToString(Encoding.UTF8.GetBytes(claims))}";
        string token = $"{content}.{Base64Url.EncodeToString(HMACSHA256.HashData("k"u8, Encoding.ASCII.GetBytes(content)))}";
        Assert.Equal(isKnown, New(key).TryFind(token, 1, out _));
        Assert.False(New(key).TryFind(content + ".", 1, out _), "nothing is not a signature");
        Assert.False(New(key).TryFind(content, 1, out _));
        Assert.False(New(key).TryFind(token + ".x", 1, out _));
        Assert.False(New(key).TryFind("\u20ac.!.x", 1, out _));
    }

    public static MatrixTheoryData<int, int> SecretSizes => new([256, 384, 512], [1, 63, 65, 200]);

    [Theory]
    [MemberData(nameof(SecretSizes))]
    public void A_secret_of_any_length_gives_the_standard_signature(int bits, int length)
    {
        byte[] secret = [.. Enumerable.Range(1, length).Select(i => (byte)i)];
        string[] parts = New(JwtKeys.Make($"HS{bits}", null, secret)).Sign("alice", 9).Split('.');
        Assert.Equal(
            CryptographicOperations.HmacData(new HashAlgorithmName($"SHA{bits}"), secret, Encoding.ASCII.GetBytes($"{parts[0]}.{parts[1]}")),
            Base64Url.DecodeFromChars(parts[2]));
    }

    [Theory]
    [InlineData(1024)]
    [InlineData(2048)]
    public void An_RSA_key_works_after_a_restart_in_the_same_process(int bits)
    {
        using var rsa = RSA.Create(bits);
        for (int start = 0; start < 2; start++)
        {
            using JwtTokens tokens = New(JwtKeys.Make("RS256", null, Encoding.ASCII.GetBytes(rsa.ExportRSAPrivateKeyPem())));
            Assert.True(tokens.TryFind(tokens.Sign("zo\u00eb \"z\"", 9), 1, out AuthInfo who));
            Assert.Equal(new AuthInfo("zo\u00eb \"z\"", 9), who);
        }
    }

    [Theory]
    [InlineData("EdDSA")]
    [InlineData("none")]
    [InlineData("")]
    [InlineData("RS257")]
    public void Unsupported_signing_algorithm_is_rejected(string algorithm) =>
        Assert.Contains("auth: invalid auth signature method", Assert.Throws<FormatException>(() => JwtKeys.Make(algorithm, null, "k"u8.ToArray())).Message, StringComparison.Ordinal);

    [Fact]
    public void Keys_of_another_kind_are_refused()
    {
        Assert.Equal("auth: missing key data", Assert.Throws<FormatException>(() => JwtKeys.Make("RS256", null, null)).Message);
        Assert.Equal("auth: missing key data", Assert.Throws<FormatException>(() => JwtKeys.Make("HS256", "k"u8.ToArray(), null)).Message);
        Assert.Throws<FormatException>(() => JwtKeys.Make("RS256", null, "no key"u8.ToArray()));
        Assert.Throws<FormatException>(() => JwtKeys.Make("RS256", null, KeyPair("ES256").Secret));
        Assert.Throws<FormatException>(() => JwtKeys.Make("ES384", null, KeyPair("ES256").Secret));
    }

    private static (byte[]? Open, byte[] Secret) KeyPair(string algorithm, bool other = false) =>
        algorithm[0] is 'R' or 'P' ? RsaPairs.Value[other ? 1 : 0] : NewKeyPair(algorithm);

    private static (byte[]? Open, byte[] Secret) NewKeyPair(string algorithm)
    {
        if (algorithm.StartsWith("HS", StringComparison.Ordinal))
            return (null, RandomNumberGenerator.GetBytes(32));

        using AsymmetricAlgorithm key = algorithm switch
        {
            "ES256" => ECDsa.Create(ECCurve.NamedCurves.nistP256),
            "ES384" => ECDsa.Create(ECCurve.NamedCurves.nistP384),
            "ES512" => ECDsa.Create(ECCurve.NamedCurves.nistP521),
            _ => RSA.Create(2048),
        };
        return (Encoding.ASCII.GetBytes(key.ExportSubjectPublicKeyInfoPem()), Encoding.ASCII.GetBytes(key.ExportPkcs8PrivateKeyPem()));
    }

    private JwtTokens New(JwtKey key) => new(key, TimeSpan.FromMinutes(5), _clock);
}
