namespace Etcd.Server.Auth;

/// <summary>A user, and the auth revision at which the user was identified.</summary>
/// <param name="Username">The name; the user may not exist (any more).</param>
/// <param name="Revision">
/// Requests with an older revision than the current one are refused, because permissions may have been
/// revoked since. Zero means anonymous.
/// </param>
internal readonly record struct AuthInfo(string Username, ulong Revision)
{
    /// <summary>An anonymous caller.</summary>
    public static AuthInfo Anonymous => new("", 0);

    /// <summary>The token that identifies the user, if it comes from an external issuer.</summary>
    public ExternalIdentity? External { get; init; }
}
