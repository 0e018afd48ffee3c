using Etcd.Protocol.Errors;
using Etcd.Server.Auth;
using Etcd.Server.Auth.Issuers;
using Etcd.Server.Auth.Tokens;
using Etcd.Server.Auth.Validation;
using Etcd.Server.Node;
using Etcd.Server.Primitives;
using Grpc.Core;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Primitives;

namespace Etcd.Server.Api.Authentication;

/// <summary>
/// Identifies the caller: the user of the token in the metadata (<c>token</c>, else <c>authorization</c>), or the common name of the
/// client certificate. <see cref="Current"/> holds the permissions. While auth is off, requests only pay for checking
/// <see cref="IsEnabled"/>. Thread-safe.
/// </summary>
/// <param name="store">Users, permissions and tokens.</param>
/// <param name="validator">Finds the user of a token.</param>
/// <param name="reads">Waits for changes that were made through another member.</param>
/// <param name="options">Settings from flags.</param>
internal sealed class CallerAuth(AuthStore store, TokenValidator validator, IReads reads, CallerAuthOptions options)
{
    private const string TokenKey = "token";
    private const string AuthorizationKey = "authorization";

    // etcd's gateway is a client of its own server, so the certificate it shows is not the caller's.
    private const string GatewayKey = "grpcgateway-accept";

    /// <summary>Users and permissions as of the last applied entry.</summary>
    public AuthSnapshot Current => store.Current;

    public bool IsEnabled => store.Current.IsEnabled;

    public ITokenProvider TokenProvider => store.TokenProvider;

    /// <summary>Null without --auth-issuers.</summary>
    public ExternalTokens? Issuers => validator.Issuers;

    public CallerAuthOptions Options => options;

    /// <summary>Bytes to reserve in a command for the user's name.</summary>
    public int UserNameBytes => IsEnabled ? Limits.UserNameReserveBytes : 0;

    /// <summary>Identifies the caller; null if the call names no user or auth is disabled.</summary>
    /// <returns>Fails with InvalidAuthToken.</returns>
    public ValueTask<AuthInfo?> IdentifyAsync(ServerCallContext call)
    {
        if (!IsEnabled)
            return default;

        HttpContext http = call.GetHttpContext();
        ValueTask<AuthInfo?> found = TokenOf(http.Request.Headers) is { } token
            ? validator.FindAsync(token, call.CancellationToken)
            : new ValueTask<AuthInfo?>(options.ByCertificate ? NamedByCertificate(http) : null);
        return options.IsAudited ? RememberAsync(found, http) : found;
    }

    /// <summary>The user as whom a call ran, even if its token has since been revoked; anonymous if there is none. Never waits.</summary>
    public AuthInfo RanAs(HttpContext http)
    {
        if (http.Features.Get<IdentifiedCaller>()?.Who is { } who)
            return who;

        // Authentication is off, or the call was refused before its user mattered.
        return UserOf(TokenOf(http.Request.Headers), http);
    }

    /// <summary>The user of a token or, without one, of the request's certificate; anonymous if there is none. Never waits.</summary>
    public AuthInfo UserOf(string? token, HttpContext http)
    {
        if (token is not null)
            return IsEnabled && validator.TryFind(TokenValidator.WithoutScheme(token), out AuthInfo who, out _) ? who : AuthInfo.Anonymous;

        return (options.ByCertificate ? NamedByCertificate(http) : null) ?? AuthInfo.Anonymous;
    }

    /// <summary>Identifies the caller; <see cref="AuthInfo.Anonymous"/> if the call names no user.</summary>
    /// <returns>Fails with InvalidAuthToken.</returns>
    public async ValueTask<AuthInfo> IdentifyOrAnonymousAsync(ServerCallContext call) =>
        await IdentifyAsync(call) ?? AuthInfo.Anonymous;

    /// <summary>
    /// The user of a stream that <paramref name="who"/> has opened. A certificate names a user even before auth is enabled,
    /// and remains valid when the password changes.
    /// </summary>
    public AuthInfo StreamUser(AuthInfo who, ServerCallContext call) =>
        options.ByCertificate && call.GetHttpContext() is var http && TokenOf(http.Request.Headers) is null && NamedByCertificate(http) is { } named
            ? named with { Revision = ulong.MaxValue }
            : who;

    /// <inheritdoc cref="TokenValidator.IsExternal"/>
    public bool IsExternal(string token) => validator.IsExternal(token);

    /// <summary>Checks an external token that a client has sent as a user's password.</summary>
    /// <returns>
    /// The token that acts as that user. Fails with AuthFailed or IssuerUnavailable, but never with InvalidAuthToken, after which etcd's
    /// client would sign in again forever.
    /// </returns>
    public async Task<string> CheckAsPasswordAsync(string user, string token, ServerCallContext call)
    {
        try
        {
            ExternalIdentity identity = await Issuers!.VerifyAsync(token, call.CancellationToken);
            if (identity.Users.Contains(user))
                token = TokenUserChoice.With(user, token);

            AuthInfo? who = await RememberAsync(validator.FindExternalAsync(token, call.CancellationToken), call.GetHttpContext());
            if (who?.Username != user)
            {
                string users = TokenRules.Quote(string.Join(" or ", identity.Users));
                throw Issuers.Refuse(identity.Subject, $"its user is {users}, but the client has sent another name", EtcdErrors.AuthFailed);
            }

            return token;
        }
        catch (EtcdErrorException e) when (e.Error == EtcdErrors.InvalidAuthToken)
        {
            throw EtcdErrors.AuthFailed.ToException();
        }
    }

    /// <summary>
    /// Lists the existing users as whom a call's external token may act, even if its default user is missing; none for other callers.
    /// </summary>
    /// <returns>Fails with InvalidAuthToken, IssuerUnavailable or UserEmpty.</returns>
    public async Task<string[]> UsersOfTokenAsync(ServerCallContext call)
    {
        string token = TokenValidator.WithoutScheme(TokenOf(call.GetHttpContext().Request.Headers) ?? "");
        if (!IsEnabled || !IsExternal(token))
        {
            await RequireUserAsync(call);
            return [];
        }

        ExternalIdentity identity = await Issuers!.VerifyAsync(token, call.CancellationToken);
        // A user may just have been added or deleted through another member.
        await reads.LinearizeAsync(call.CancellationToken);
        string[] existing = [.. identity.Users.Where(Current.Users.ContainsKey)];
        return existing.Length > 0
            ? existing
            : throw Issuers.Refuse(identity.Subject, $"its rule names the user '{identity.User}', which does not exist", EtcdErrors.InvalidAuthToken);
    }

    /// <summary>Refuses anonymous calls.</summary>
    /// <returns>Fails with InvalidAuthToken or UserEmpty.</returns>
    public async ValueTask RequireUserAsync(ServerCallContext call)
    {
        if (IsEnabled && await IdentifyAsync(call) is null)
            throw EtcdErrors.UserEmpty.ToException();
    }

    /// <summary>Refuses all callers without the root role.</summary>
    /// <returns>Fails with InvalidAuthToken, UserEmpty, UserNotFound or PermissionDenied.</returns>
    public async ValueTask RequireAdminAsync(ServerCallContext call)
    {
        if (IsEnabled && Current.CheckAdmin(await IdentifyOrAnonymousAsync(call)) is { } refusal)
            throw refusal.ToException();
    }

    /// <summary>
    /// As <see cref="RequireAdminAsync(ServerCallContext)"/>, for changes to the cluster. Apply does not check their token, so a member that
    /// lags must not accept one that has been revoked.
    /// </summary>
    public async ValueTask RequireCurrentAdminAsync(ServerCallContext call)
    {
        if (IsEnabled)
            await reads.LinearizeAsync(call.CancellationToken);

        await RequireAdminAsync(call);
    }

    /// <summary>As <see cref="RequireAdminAsync(ServerCallContext)"/>, for requests that another member forwards for a user.</summary>
    /// <param name="token">The user's token; null if there is none.</param>
    /// <param name="cancellation">Stops the wait.</param>
    public async ValueTask RequireAdminAsync(string? token, CancellationToken cancellation)
    {
        if (!IsEnabled)
            return;

        AuthInfo? who = token is null ? null : await validator.FindAsync(token, cancellation);
        if (Current.CheckAdmin(who ?? AuthInfo.Anonymous) is { } refusal)
            throw refusal.ToException();
    }

    /// <summary>
    /// Rejects a result if users or permissions changed during the read: the data may have been written after the permission was revoked.
    /// </summary>
    /// <param name="before">The snapshot used for the permission check, taken before the read.</param>
    /// <param name="who">
    /// The caller. If a token names a later auth revision than this member has (a JWT from a member that is ahead), this member must not
    /// check it.
    /// </param>
    /// <returns>The error; null if the result may be returned.</returns>
    public EtcdError? Recheck(AuthSnapshot before, AuthInfo who) =>
        ReferenceEquals(before, Current) && (who.Revision == 0 || who.Revision == before.Revision) ? null : EtcdErrors.AuthOldRevision;

    private static async ValueTask<AuthInfo?> RememberAsync(ValueTask<AuthInfo?> found, HttpContext http)
    {
        // Set the feature before the wait, which may outlast the call, because Kestrel then reuses the context.
        IdentifiedCaller caller = http.Features.Get<IdentifiedCaller>() ?? new();
        http.Features.Set(caller);
        return caller.Who = await found;
    }

    public static string? TokenOf(IHeaderDictionary headers)
    {
        StringValues values = headers[TokenKey];
        if (values.Count == 0)
            values = headers[AuthorizationKey];

        return values.Count == 0 ? null : values[0] ?? "";
    }

    /// <summary>
    /// Like <see cref="TokenOf"/>, but also replaces an external token in the headers with the cached string. Kestrel reuses that string for the
    /// stream's next request, so later comparisons succeed by reference instead of reading about a kilobyte.
    /// </summary>
    public string? InternToken(IHeaderDictionary headers)
    {
        if (headers.Authorization is [{ } given] && Issuers?.Find(given)?.Token.Value is { } known && !ReferenceEquals(given, known))
            headers.Authorization = known;

        return TokenOf(headers);
    }

    private AuthInfo? NamedByCertificate(HttpContext http)
    {
        ulong revision = store.Current.Revision;
        return http.Request.Headers.ContainsKey(GatewayKey) || http.Connection.ClientCertificate is not { } certificate
            ? null
            : new AuthInfo(CertificateName.Of(certificate), revision);
    }

    private sealed class IdentifiedCaller
    {
        public AuthInfo? Who { get; set; }
    }
}

/// <summary>Auth settings from flags.</summary>
/// <param name="ByCertificate">Whether the common name of a client certificate names a user (--client-cert-auth).</param>
/// <param name="PasswordCost">The cost of hashing a new password (--bcrypt-cost).</param>
/// <param name="IsAudited">Whether a call remembers its user for the audit log (--audit-log).</param>
internal sealed record CallerAuthOptions(bool ByCertificate, int PasswordCost, bool IsAudited);
