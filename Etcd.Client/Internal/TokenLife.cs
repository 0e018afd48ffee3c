using System.Buffers.Text;
using System.Text.Json;

namespace Etcd.Client;

/// <summary>The times in an issuer's JWT. They only schedule its renewal: the members decide whether it is valid.</summary>
internal sealed record TokenLife(DateTimeOffset? Issued, DateTimeOffset Expires)
{
    /// <summary>Null for any other token. etcd's own JWTs have an auth revision, and streams outlast them.</summary>
    public static TokenLife? Of(string? token) => Read(token, static claims =>
        claims.TryGetProperty("iss", out _) && !claims.TryGetProperty("revision", out _) && TimeOf(claims, "exp") is { } expires
            ? new TokenLife(TimeOf(claims, "iat"), expires)
            : null);

    /// <summary>Whom a JWT claims to stand for, for messages; null for any other token.</summary>
    public static string? SubjectOf(string? token) => Read(token, static claims =>
        claims.TryGetProperty("sub", out JsonElement name) || claims.TryGetProperty("username", out name) ? name.GetString() : null);

    private static T? Read<T>(string? token, Func<JsonElement, T?> read)
        where T : class
    {
        if (token?.Split('.') is not [_, var payload, _])
            return null;
        try
        {
            using var document = JsonDocument.Parse(Base64Url.DecodeFromChars(payload));
            return read(document.RootElement);
        }
        catch (Exception e) when (e is FormatException or JsonException or InvalidOperationException or ArgumentException)
        {
            return null;
        }
    }

    private static DateTimeOffset? TimeOf(JsonElement claims, string name) =>
        claims.TryGetProperty(name, out JsonElement seconds) ? DateTimeOffset.FromUnixTimeSeconds((long)seconds.GetDouble()) : null;
}
