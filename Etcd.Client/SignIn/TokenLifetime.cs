using System.Buffers.Text;
using System.Text.Json;

namespace Etcd.Client;

/// <summary>
/// The issue and expiry times in an external issuer's JWT. They are used only to schedule its renewal; the members decide
/// whether the token is valid.
/// </summary>
internal sealed record TokenLifetime(DateTimeOffset? Issued, DateTimeOffset Expires)
{
    /// <summary>
    /// Reads the times of an external JWT; null for any other token. etcd's own JWTs, recognized by their auth revision, are
    /// excluded because streams outlive them.
    /// </summary>
    public static TokenLifetime? Of(string? token) => Read(token, static claims =>
        claims.TryGetProperty("iss", out _) && !claims.TryGetProperty("revision", out _) && TimeOf(claims, "exp") is { } expires
            ? new TokenLifetime(TimeOf(claims, "iat"), expires)
            : null);

    /// <summary>The subject that a JWT claims, for messages; null for any other token.</summary>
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
