using System.Buffers.Text;
using System.Text.Json;
using Etcd.Server.Primitives;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace Etcd.Server.Auth.Issuers;

/// <summary>Validates a token against the listed issuers and their known keys, without any I/O. It is too slow for the socket thread.</summary>
internal static class TokenRules
{
    private const int TokenCharsMax = 32 * 1024;
    private const int QuoteCharsMax = 200;

    // An issuer's clock may be ahead. The expiry has no such leeway.
    private static readonly TimeSpan NotBeforeLeeway = TimeSpan.FromMinutes(5);
    private static readonly string[] Algorithms = ["RS256", "RS384", "RS512", "PS256", "PS384", "PS512", "ES256", "ES384", "ES512"];
    private static readonly JsonWebTokenHandler Handler = new();

    /// <summary>Whether a text has the form of a signed JWT. No password or simple token is that long.</summary>
    public static bool LooksLikeJwt(string text) => text.Length > PasswordHash.PasswordBytesMax && text.AsSpan().Count('.') == 2;

    /// <summary>Reads a token without verifying it; null if it is malformed.</summary>
    public static JsonWebToken? Parse(string token)
    {
        try
        {
            return token.Length <= TokenCharsMax ? new JsonWebToken(token) : null;
        }
        catch (Exception e) when (e is ArgumentException or FormatException)
        {
            return null;
        }
    }

    /// <summary>Quotes and truncates untrusted text for the log.</summary>
    public static string Quote(string? text) => $"'{(text?.Length > QuoteCharsMax ? text[..QuoteCharsMax] : text)}'";

    public static async Task<Verdict> ValidateAsync(string token, IssuerList list, Func<KeySource, IReadOnlyList<SecurityKey>> keysOf, DateTimeOffset now)
    {
        if (Parse(TokenUserChoice.Without(token)) is not { } jwt)
            return new("it is not a well-formed JWT");

        return await ValidateAsync(token, jwt, list, keysOf, now) with { Subject = jwt.Subject };
    }

    private static async Task<Verdict> ValidateAsync(
        string token, JsonWebToken jwt, IssuerList list, Func<KeySource, IReadOnlyList<SecurityKey>> keysOf, DateTimeOffset now)
    {
        if (!Algorithms.Contains(jwt.Alg))
            return new($"its algorithm {Quote(jwt.Alg)} is not one of {string.Join(", ", Algorithms)}");

        IssuerEntry[] entries = [.. list.Issuers.Where(entry => entry.Issuer == jwt.Issuer)];
        if (entries is [])
        {
            // An entry whose token file is missing has no issuer name yet, and may turn out to be this issuer.
            IssuerEntry? unnamed = list.Issuers.FirstOrDefault(static entry => entry.Issuer.Length == 0);
            return new($"its issuer {Quote(jwt.Issuer)} is not in --auth-issuers") { LacksKey = unnamed?.Source };
        }

        if (jwt.ValidTo <= now.UtcDateTime)
            return new(jwt.ValidTo == default ? "it has no expiry" : $"it expired at {jwt.ValidTo:u}");

        if (jwt.ValidFrom > now.UtcDateTime + NotBeforeLeeway)
            return new($"it is not valid before {jwt.ValidFrom:u}");

        var verdict = new Verdict($"its audience {Quote(string.Join(", ", jwt.Audiences))} is not {string.Join(" or ", entries.Select(static e => Quote(e.Audience)))}");
        List<ExternalIdentity> matches = [];
        foreach (IssuerEntry entry in entries.Where(entry => jwt.Audiences.Contains(entry.Audience)))
        {
            verdict = await VerifyAsync(jwt, entry, keysOf(entry.Source));
            if (verdict.LacksKey is not null)
                break;

            if (verdict.Identity is { } match)
                matches.Add(match);
        }

        return Choose(token, matches) is { } chosen ? new("") { Identity = chosen }
            : matches is [] || verdict.LacksKey is not null ? verdict
            : new($"it chooses none of its users, which are {Quote(string.Join(", ", matches.SelectMany(static m => m.Users).Distinct()))}");
    }

    private static ExternalIdentity? Choose(string token, List<ExternalIdentity> matches)
    {
        string[] users = [.. matches.SelectMany(static match => match.Users).Distinct()];
        return users.FirstOrDefault(user => TokenUserChoice.Allows(token, user)) is { } chosen
            ? matches.First(match => match.Users.Contains(chosen)) with { Token = new Secret(token), User = chosen, Users = users }
            : null;
    }

    private static async Task<Verdict> VerifyAsync(JsonWebToken jwt, IssuerEntry entry, IReadOnlyList<SecurityKey> keys)
    {
        SecurityKey[] candidates = [.. keys.Where(key => string.IsNullOrEmpty(jwt.Kid) || key.KeyId == jwt.Kid)];
        var validation = new TokenValidationParameters
        {
            IssuerSigningKeys = candidates,
            ValidAlgorithms = Algorithms,
            ValidIssuer = entry.Issuer,
            ValidAudience = entry.Audience,
            // The caller has already checked the lifetime against the member's clock.
            ValidateLifetime = false,
        };
        if (candidates is [] || !(await Handler.ValidateTokenAsync(jwt, validation)).IsValid)
            return new($"no key of {Quote(entry.Issuer)} verifies its signature; its key ID is {Quote(jwt.Kid)}") { LacksKey = entry.Source };

        using var payload = JsonDocument.Parse(Base64Url.DecodeFromChars(jwt.EncodedPayload));
        JsonElement claims = payload.RootElement;
        string[] users =
            [.. from rule in entry.Rules where rule.Claims.All(claim => ValuesOf(claims, claim.Key).Contains(claim.Value)) select rule.User];
        if (users is [])
        {
            string names = string.Join(' ', claims.EnumerateObject().Select(static claim => claim.Name));
            return new($"no rule of {Quote(entry.Issuer)} matches its claims, which are {Quote(names)}");
        }

        string? name = entry.NameClaim is null ? null : ValuesOf(claims, entry.NameClaim).FirstOrDefault();
        var expires = new DateTimeOffset(jwt.ValidTo.Ticks, TimeSpan.Zero);
        return new("") { Identity = new(new Secret(jwt.EncodedToken), users[0], entry.Issuer, jwt.Subject, name, expires) { Users = users } };
    }

    // This reads the raw JSON, because the library reformats strings that look like dates.
    private static IEnumerable<string> ValuesOf(JsonElement claims, string name)
    {
        JsonElement[] values = Find(claims, name) is not { } claim ? [] : claim.ValueKind == JsonValueKind.Array ? [.. claim.EnumerateArray()] : [claim];
        return values.Where(static value => value.ValueKind != JsonValueKind.Null)
            .Select(static value => value.ValueKind == JsonValueKind.String ? value.GetString()! : value.GetRawText());
    }

    /// <summary>Finds a claim by its name, or else by a path such as realm_access.roles. Names may contain dots, as kubernetes.io does.</summary>
    private static JsonElement? Find(JsonElement parent, string path)
    {
        if (parent.ValueKind != JsonValueKind.Object)
            return null;

        if (parent.TryGetProperty(path, out JsonElement claim))
            return claim;

        for (int dot = path.IndexOf('.', StringComparison.Ordinal); dot >= 0; dot = path.IndexOf('.', dot + 1))
        {
            if (parent.TryGetProperty(path[..dot], out JsonElement child) && Find(child, path[(dot + 1)..]) is { } nested)
                return nested;
        }

        return null;
    }

    /// <summary>The identity of a token, or else the cause of its refusal.</summary>
    internal sealed record Verdict(string Cause)
    {
        public ExternalIdentity? Identity { get; init; }

        /// <summary>The subject that the token claims, which may be unverified.</summary>
        public string Subject { get; init; } = "";

        /// <summary>The source whose newer keys could change the verdict.</summary>
        public KeySource? LacksKey { get; init; }
    }
}
