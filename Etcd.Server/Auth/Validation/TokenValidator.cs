using System.Security.Cryptography;
using System.Text;
using Etcd.Protocol.Errors;
using Etcd.Server.Auth.Issuers;
using Etcd.Server.Auth.Tokens;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Microsoft.Extensions.Logging;

namespace Etcd.Server.Auth.Validation;

/// <summary>
/// Validates a caller's token and finds its user. The token may be one of this cluster (<see cref="ITokenProvider"/>) or of an external issuer
/// (<see cref="ExternalTokens"/>). Thread-safe.
/// </summary>
/// <param name="store">Users and this cluster's tokens.</param>
/// <param name="issuers">The external issuers; null without --auth-issuers.</param>
/// <param name="status">Tells how far this member has applied the log.</param>
/// <param name="reads">Waits for tokens that another member has issued and this one has not applied yet.</param>
/// <param name="log">Logs unknown tokens, but only as hashes.</param>
internal sealed class TokenValidator(AuthStore store, ExternalTokens? issuers, IMemberStatus status, IReads reads, ILogger log)
{
    private const string Bearer = "Bearer ";

    /// <summary>Null without --auth-issuers.</summary>
    public ExternalTokens? Issuers => issuers;

    /// <summary>Finds the user of a token.</summary>
    /// <param name="token">The token, with or without "Bearer" before it.</param>
    /// <param name="cancellation">Stops the wait.</param>
    /// <returns>Fails with InvalidAuthToken.</returns>
    public ValueTask<AuthInfo?> FindAsync(string token, CancellationToken cancellation)
    {
        ArgumentNullException.ThrowIfNull(token);
        token = WithoutScheme(token);
        // Read the applied index first: a token issued by an entry up to there must be found.
        LogIndex applied = status.Applied;
        if (TryFind(token, out AuthInfo who, out bool isAhead))
            return isAhead ? FindLaterAsync(token, cancellation) : new ValueTask<AuthInfo?>(who);

        if (IsExternal(token))
            return FindExternalAsync(token, cancellation);

        LogIndex origin = store.TokenProvider.OriginOf(token);
        // A token whose index is further ahead than any member can be is forged, so it is refused without a wait.
        return origin > applied && origin <= status.Committed + Limits.CommittedApplyGapMax
            ? FindLaterAsync(token, cancellation)
            : ValueTask.FromException<AuthInfo?>(Refuse(token));
    }

    /// <summary>Whether a token, or a password, must be validated by <see cref="Issuers"/>.</summary>
    public bool IsExternal(string token) =>
        Issuers is not null && TokenRules.LooksLikeJwt(token) && !(store.TokenProvider is JwtTokens own && own.IsOwnKind(token));

    public static string WithoutScheme(string token) =>
        token.StartsWith(Bearer, StringComparison.Ordinal) ? token[Bearer.Length..] : token;

    /// <summary>
    /// A token is issued when its entry is applied on another member, so after a linearizable read this member has the entry, too. (etcd
    /// waits for the index that the token names, however far ahead it is.)
    /// </summary>
    private async ValueTask<AuthInfo?> FindLaterAsync(string token, CancellationToken cancellation)
    {
        // Leave the socket thread. After the wait, the key that the caller reads next may be too large for it, or no longer cached.
        await Trampoline.LeaveAsync();
        try
        {
            await reads.LinearizeAsync(cancellation);
        }
        catch (Exception e) when (e is OperationCanceledException || (e is EtcdErrorException failed && !Outage.IsRefusal(failed.Error)))
        {
            // During an outage the refusal is passed on instead: the token may well be valid on another member.
            throw Refuse(token);
        }

        if (!TryFind(token, out AuthInfo who, out bool isAhead))
            throw Refuse(token);

        // A token that is still ahead was issued before a restore, so its revision says nothing about the current password.
        return isAhead ? throw EtcdErrors.AuthOldRevision.ToException() : who;
    }

    /// <summary>Verifies an external token, and finds its user.</summary>
    public async ValueTask<AuthInfo?> FindExternalAsync(string token, CancellationToken cancellation)
    {
        ExternalIdentity identity = await Issuers!.VerifyAsync(token, cancellation);
        // The user may just have been added through another member.
        if (!store.Current.Users.ContainsKey(identity.User))
            await reads.LinearizeAsync(cancellation);

        return TryMap(identity, store.Current, out AuthInfo who)
            ? who
            : throw Issuers.Refuse(identity.Subject, $"its rule names the user '{identity.User}', which does not exist", EtcdErrors.InvalidAuthToken);
    }

    private static bool TryMap(ExternalIdentity identity, AuthSnapshot now, out AuthInfo who)
    {
        who = new AuthInfo(identity.User, now.Revision) { External = identity };
        return now.Users.ContainsKey(identity.User);
    }

    /// <summary>
    /// Finds a token's user without waiting. It fails for a JWT that is older than its user's password. <paramref name="isAhead"/> is set if
    /// the token names an auth revision that this member has not reached, so that it cannot be validated yet.
    /// </summary>
    public bool TryFind(string token, out AuthInfo who, out bool isAhead)
    {
        // Read the auth state before the token; AuthStore explains why.
        AuthSnapshot now = store.Current;
        (who, isAhead) = (AuthInfo.Anonymous, false);
        if (Issuers?.Find(token) is { } identity)
            return TryMap(identity, now, out who);

        bool isKnown = !IsExternal(token) && store.TokenProvider.TryFind(token, now.Revision, out who);
        isAhead = who.Revision > now.Revision;
        return isKnown && (who.Revision >= now.Revision || now.HasSamePassword(who));
    }

    private EtcdErrorException Refuse(string token)
    {
        // Log a short hash, which tells tokens apart but cannot be used as one.
        TokenLogMessages.InvalidToken(log, Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(token)))[..12]);
        return EtcdErrors.InvalidAuthToken.ToException();
    }
}
