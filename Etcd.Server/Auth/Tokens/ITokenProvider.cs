using Etcd.Server.Primitives;

namespace Etcd.Server.Auth.Tokens;

/// <summary>
/// Tokens identify users after a sign-in with a password. Each member has its own tokens; it refuses unknown ones, and the
/// client signs in again. Thread-safe.
/// </summary>
internal interface ITokenProvider
{
    /// <summary>The part of a new token that is generated before the log assigns an index; empty if tokens are made differently.</summary>
    string NewPrefix();

    /// <summary>Registers a token while the entry that signs a user in is applied. Apply thread.</summary>
    /// <param name="username">The user.</param>
    /// <param name="prefix">The result of <see cref="NewPrefix"/> on the member that received the request.</param>
    /// <param name="index">The entry's index.</param>
    /// <returns>The token; null if that member creates it with <see cref="Sign"/>.</returns>
    string? Assign(string username, string prefix, LogIndex index);

    /// <summary>Creates a self-contained token that no member stores.</summary>
    /// <param name="username">The user.</param>
    /// <param name="revision">The auth revision at which the password was checked.</param>
    /// <returns>The token. Fails with TokenSigningVerifyOnly or AuthFailed.</returns>
    string Sign(string username, ulong revision);

    /// <summary>The entry that issued a token; the token is unknown here until that is applied. Zero if no entry did.</summary>
    LogIndex OriginOf(string token);

    /// <summary>Finds the user of a token. Extends the token's lifetime.</summary>
    /// <returns>False if the token is unknown or expired.</returns>
    bool TryFind(string token, ulong revision, out AuthInfo who);

    void InvalidateUser(string username);

    void Clear();

    /// <summary>Removes expired tokens from time to time. Called about once a second, by any thread.</summary>
    void RemoveExpired();
}
