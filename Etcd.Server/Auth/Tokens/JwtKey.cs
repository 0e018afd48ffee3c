using Microsoft.IdentityModel.Tokens;

namespace Etcd.Server.Auth.Tokens;

/// <summary>The key of <see cref="JwtTokens"/>.</summary>
/// <param name="Algorithm">The algorithm's name in a token's header, such as RS256.</param>
/// <param name="Key">The key.</param>
/// <param name="CanSign">False for a public key.</param>
internal sealed record JwtKey(string Algorithm, SecurityKey Key, bool CanSign) : IDisposable
{
    /// <inheritdoc/>
    public void Dispose()
    {
        (Key as RsaSecurityKey)?.Rsa.Dispose();
        (Key as ECDsaSecurityKey)?.ECDsa.Dispose();
    }
}
