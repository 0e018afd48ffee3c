using System.Buffers.Text;
using System.Text;

namespace Etcd.Server.Primitives;

/// <summary>
/// An issuer's token with the user that its holder has chosen, such as <c>as:b3JkZXJz:eyJhbGci...</c> for "orders". The choice is part of the
/// token, so it reaches whatever caches, forwards or checks the token again. It has no dot, so the whole still has the three parts of a JWT.
/// A member that knows no choices refuses it, and never takes it for another user's.
/// </summary>
internal static class TokenChoice
{
    private const string Marker = "as:";
    private const string Bearer = "Bearer ";

    /// <summary>Replaces any earlier choice.</summary>
    public static string With(string user, string token) =>
        PrefixOf(user) + Without(token.StartsWith(Bearer, StringComparison.Ordinal) ? token[Bearer.Length..] : token);

    public static string Without(string token) =>
        token.StartsWith(Marker, StringComparison.Ordinal) ? token[(token.IndexOf(':', Marker.Length) + 1)..] : token;

    /// <summary>Whether a token chooses this user, or none. It compares encoded names, so that each choice has only one spelling.</summary>
    public static bool Allows(string token, string user) =>
        !token.StartsWith(Marker, StringComparison.Ordinal) || token.StartsWith(PrefixOf(user), StringComparison.Ordinal);

    private static string PrefixOf(string user) => $"{Marker}{Base64Url.EncodeToString(Encoding.UTF8.GetBytes(user))}:";
}
