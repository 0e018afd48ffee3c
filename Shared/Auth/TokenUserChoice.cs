using System.Buffers.Text;
using System.Text;

namespace Etcd.Server.Primitives;

/// <summary>
/// Combines an issuer's token with the user that its holder has chosen, such as <c>as:b3JkZXJz:eyJhbGci...</c> for "orders".
/// The choice is part of the token, so it survives caching, forwarding and revalidation. The prefix has no dot, so the result
/// still has the three parts of a JWT. A member that does not support choices refuses the token, and never mistakes it for
/// another user's.
/// </summary>
internal static class TokenUserChoice
{
    private const string Marker = "as:";
    private const string Bearer = "Bearer ";

    /// <summary>Adds a choice of user to a token, replacing any earlier choice.</summary>
    public static string With(string user, string token) =>
        PrefixOf(user) + Without(token.StartsWith(Bearer, StringComparison.Ordinal) ? token[Bearer.Length..] : token);

    public static string Without(string token) =>
        token.StartsWith(Marker, StringComparison.Ordinal) ? token[(token.IndexOf(':', Marker.Length) + 1)..] : token;

    /// <summary>
    /// Whether a token chooses this user or makes no choice. It compares encoded names, so that each choice has only one spelling.
    /// </summary>
    public static bool Allows(string token, string user) =>
        !token.StartsWith(Marker, StringComparison.Ordinal) || token.StartsWith(PrefixOf(user), StringComparison.Ordinal);

    private static string PrefixOf(string user) => $"{Marker}{Base64Url.EncodeToString(Encoding.UTF8.GetBytes(user))}:";
}
