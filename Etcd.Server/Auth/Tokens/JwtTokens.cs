using System.Buffers.Text;
using System.Collections.Concurrent;
using System.Text.Json;
using System.Text.Json.Nodes;
using Etcd.Protocol.Errors;
using Etcd.Server.Primitives;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Tokens;

namespace Etcd.Server.Auth.Tokens;

/// <summary>
/// Stateless tokens: JSON web tokens (RFC 7519) with the claims <c>username</c>, <c>revision</c> and <c>exp</c>, signed by the
/// member that received the request. Every member with the key can verify them, even after a restart. They expire with time and, except
/// for root's administration, with any change of users and roles, because they contain the revision. Thread-safe.
/// </summary>
/// <param name="key">The key.</param>
/// <param name="lifetime">The lifetime of a token.</param>
/// <param name="clock">The clock.</param>
internal sealed class JwtTokens(JwtKey key, TimeSpan lifetime, TimeProvider clock) : ITokenProvider, IDisposable
{
    // Cache verified tokens: a verification takes tens of microseconds, and clients send the same token with each request.
    private const int CheckedMax = 4096;

    private readonly ConcurrentDictionary<string, Claims> _checked = new(StringComparer.Ordinal);
    private readonly JsonWebTokenHandler _handler = new() { SetDefaultTimesOnTokenCreation = false };

    // .NET's key objects are not guaranteed to be thread-safe.
    private readonly Lock _gate = new();

    // etcd's tokens have no issuer or audience. TryFind checks the lifetime, because it must do so for cached tokens too.
    private readonly TokenValidationParameters _validation = new()
    {
        IssuerSigningKey = key.Key,
        ValidAlgorithms = [key.Algorithm],
        ValidateIssuer = false,
        ValidateAudience = false,
        ValidateLifetime = false,
    };

    /// <inheritdoc/>
    public string NewPrefix() => "";

    /// <inheritdoc/>
    public string? Assign(string username, string prefix, LogIndex index) => null;

    /// <inheritdoc/>
    public string Sign(string username, ulong revision)
    {
        if (!key.CanSign)
            throw EtcdErrors.TokenSigningVerifyOnly.ToException();

        var claims = new JsonObject { ["exp"] = (clock.GetUtcNow() + lifetime).ToUnixTimeSeconds(), ["revision"] = revision, ["username"] = username };
        lock (_gate)
            return _handler.CreateToken(claims.ToJsonString(), new SigningCredentials(key.Key, key.Algorithm));
    }

    /// <inheritdoc/>
    public LogIndex OriginOf(string token) => LogIndex.Zero;

    /// <inheritdoc/>
    public bool TryFind(string token, ulong revision, out AuthInfo who)
    {
        ArgumentNullException.ThrowIfNull(token);
        who = AuthInfo.Anonymous;
        if (!_checked.TryGetValue(token, out Claims? claims))
        {
            claims = Check(token);
            if (claims is null)
                return false;

            if (_checked.Count >= CheckedMax)
                _checked.Clear();

            _checked[token] = claims;
        }

        double now = clock.GetUtcNow().ToUnixTimeMilliseconds() / 1000.0;
        if (now >= claims.End || now < claims.Beginning)
            return false;

        who = claims.Who;
        return true;
    }

    /// <summary>Whether a JWT has the claims of etcd's own tokens, regardless of whether it is valid.</summary>
    public bool IsOwnKind(string token) => _checked.ContainsKey(token) || TryRead(token.Split('.')[1]) is not null;

    private Claims? Check(string token)
    {
        TokenValidationResult result;
        // Completes synchronously: there is no metadata to download.
        lock (_gate)
            result = _handler.ValidateTokenAsync(token, _validation).GetAwaiter().GetResult();

        // The library's accessors would convert a number to a user name, or a string to a revision. etcd rejects both.
        return result is { IsValid: true, SecurityToken: JsonWebToken valid } ? TryRead(valid.EncodedPayload) : null;
    }

    private static Claims? TryRead(string payload)
    {
        try
        {
            return Read(Base64Url.DecodeFromChars(payload));
        }
        catch (Exception e) when (e is FormatException or JsonException or InvalidOperationException)
        {
            return null;
        }
    }

    /// <summary>No effect: callers compare a token's revision with <see cref="AuthUser.PasswordRevision"/>.</summary>
    public void InvalidateUser(string username)
    {
    }

    /// <inheritdoc cref="InvalidateUser"/>
    public void Clear()
    {
    }

    /// <inheritdoc cref="InvalidateUser"/>
    public void RemoveExpired()
    {
    }

    /// <inheritdoc/>
    public void Dispose() => key.Dispose();

    private static Claims? Read(byte[] content)
    {
        using var document = JsonDocument.Parse(content);
        JsonElement claims = document.RootElement;
        if (claims.ValueKind != JsonValueKind.Object
            || !claims.TryGetProperty("username", out JsonElement username) || username.ValueKind != JsonValueKind.String
            || !claims.TryGetProperty("revision", out JsonElement revision) || revision.ValueKind != JsonValueKind.Number)
        {
            return null;
        }

        double number = revision.GetDouble();
        double end = claims.TryGetProperty("exp", out JsonElement exp) ? exp.GetDouble() : double.PositiveInfinity;
        double beginning = claims.TryGetProperty("nbf", out JsonElement nbf) ? nbf.GetDouble() : double.NegativeInfinity;
        return new Claims(new AuthInfo(username.GetString()!, number is >= 0 and < ulong.MaxValue ? (ulong)number : 0), beginning, end);
    }

    /// <summary>The claims of a token with a valid signature. Times are Unix seconds.</summary>
    private sealed record Claims(AuthInfo Who, double Beginning, double End);
}
