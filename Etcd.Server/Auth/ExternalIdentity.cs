using Etcd.Server.Primitives;

namespace Etcd.Server.Auth;

/// <summary>A verified token of an issuer (--auth-issuers). Only its user enters the replicated log.</summary>
/// <param name="Token">The token, with its holder's <see cref="TokenUserChoice">choice</see>.</param>
/// <param name="User">The chosen user, or else that of the first rule that matches; it may not exist.</param>
/// <param name="Issuer">The claim <c>iss</c>.</param>
/// <param name="Subject">The claim <c>sub</c>.</param>
/// <param name="Name">The issuer's <c>nameClaim</c>; null if there is none.</param>
/// <param name="Expires">The claim <c>exp</c>.</param>
internal sealed record ExternalIdentity(Secret Token, string User, string Issuer, string Subject, string? Name, DateTimeOffset Expires)
{
    /// <summary>The users of all rules that match, in their order and without duplicates; they may not exist.</summary>
    public IReadOnlyList<string> Users { get; init; } = [User];
}
