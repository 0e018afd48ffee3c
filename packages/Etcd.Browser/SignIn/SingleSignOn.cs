using System.Security.Authentication;
using System.Security.Claims;
using Etcd.Browser.Stores;
using Etcd.Client;
using Etcd.Protocol.Errors;
using Etcd.Server.Tls.Trust;
using Microsoft.AspNetCore.Authentication;
using Microsoft.AspNetCore.Authentication.OpenIdConnect;
using Microsoft.IdentityModel.JsonWebTokens;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;

namespace Etcd.Browser.SignIn;

/// <summary>
/// Turns a sign-in at the provider into a session, if the cluster accepts the token. Every failure leads back to the sign-in page, where
/// passwords still work. Each request has its own instance.
/// </summary>
internal sealed partial class SingleSignOn(EtcdBrowserOptions options, Sessions sessions, TimeProvider clock, ILogger<SingleSignOn> logger)
    : OpenIdConnectEvents
{
    public const string StartPath = "/sign-in/oidc";
    public const string CallbackPath = "/signin-oidc";

    private const int ProblemLengthMax = 400;

    private static readonly string[] NameClaims = ["email", "preferred_username", "name", "sub"];

    private OpenIdConnectMessage? _tokens;

    public static void Configure(OpenIdConnectOptions handler, OidcOptions oidc)
    {
        (handler.Authority, handler.ClientId, handler.ClientSecret) = (oidc.Issuer.AbsoluteUri, oidc.ClientId, oidc.ClientSecret?.Value);
        handler.RequireHttpsMetadata = oidc.Issuer.Scheme == Uri.UriSchemeHttps;
        handler.EventsType = typeof(SingleSignOn);
        handler.MapInboundClaims = false;
        (handler.CallbackPath, handler.RemoteSignOutPath, handler.SignedOutCallbackPath) = (CallbackPath, default, default);
        // A form post from the provider would be a cross-site request, which RequestGuard refuses.
        (handler.ResponseType, handler.ResponseMode) = (OpenIdConnectResponseType.Code, OpenIdConnectResponseMode.Query);
        handler.CorrelationCookie.SameSite = handler.NonceCookie.SameSite = SameSiteMode.Lax;
        handler.CorrelationCookie.SecurePolicy = handler.NonceCookie.SecurePolicy = CookieSecurePolicy.SameAsRequest;

        foreach ((string name, string value) in oidc.Parameters)
            handler.AdditionalAuthorizationParameters[name] = value;

        handler.BackchannelTimeout = TimeSpan.FromSeconds(10);
        if (oidc.Authorities is { } authorities)
            handler.BackchannelHttpHandler = new SocketsHttpHandler { SslOptions = new TrustAnchors(authorities).ForHttp() };
    }

    /// <summary>Redirects to the provider.</summary>
    public async Task StartAsync(HttpContext http)
    {
        try
        {
            await http.ChallengeAsync(OpenIdConnectDefaults.AuthenticationScheme, new() { RedirectUri = SignInRedirect.TargetOf(http.Request) });
        }
        catch (Exception e) when (!http.RequestAborted.IsCancellationRequested)
        {
            Fail(http, SignInRedirect.TargetOf(http.Request), TokenEndpoint.Explain(e));
        }
    }

    public override async Task RedirectToIdentityProvider(RedirectContext context) => context.ProtocolMessage.Scope = string.Join(
        ' ', options.Oidc!.ScopesAt(await context.Options.ConfigurationManager!.GetConfigurationAsync(context.HttpContext.RequestAborted)));

    public override Task AuthorizationCodeReceived(AuthorizationCodeReceivedContext context)
    {
        context.TokenEndpointRequest!.Resource = options.Oidc!.Resource;
        return Task.CompletedTask;
    }

    public override Task TokenResponseReceived(TokenResponseReceivedContext context)
    {
        _tokens = context.TokenEndpointResponse;
        return Task.CompletedTask;
    }

    // TokenValidated would be too early: the handler checks the nonce after it.
    public override async Task TicketReceived(TicketReceivedContext context)
    {
        try
        {
            var endpoint = new TokenEndpoint(options.Oidc!, (OpenIdConnectOptions)context.Options, logger);
            Grant grant = endpoint.Read(_tokens ?? new());
            var jwt = new JsonWebToken(grant.Token.Value);
            var claims = new ClaimsIdentity(context.Principal!.Claims.Concat(jwt.Claims));
            string name = NameClaims.Select(type => claims.FindFirst(type)?.Value).First(static value => !string.IsNullOrEmpty(value))!;
            await CheckAsync(name, jwt, context.HttpContext.RequestAborted);

            var token = new SessionToken(grant, refreshToken => endpoint.RenewAsync(name, refreshToken), clock);
            EtcdClientOptions connection = Store.WithoutUser(options.Store);
            connection.TokenProvider = token.GetAsync;
            string? previous = Store.SessionOf((await context.HttpContext.AuthenticateAsync()).Principal ?? new());
            context.Principal = sessions.Replace(previous, new Session(name, connection, token) { Subject = jwt.Subject });
        }
        catch (AuthenticationException e)
        {
            Fail(context.HttpContext, context.ReturnUri, e.Message);
            context.HandleResponse();
        }
    }

    public override Task AccessDenied(AccessDeniedContext context)
    {
        // The handler has verified the state, so the text is the provider's.
        string problem = $"The identity provider denied access, or the sign-in was canceled. {context.Request.Query["error_description"]}";
        Fail(context.HttpContext, context.Properties?.RedirectUri, problem.TrimEnd());
        context.HandleResponse();
        return Task.CompletedTask;
    }

    public override Task RemoteFailure(RemoteFailureContext context)
    {
        Fail(context.HttpContext, context.Properties?.RedirectUri, context.Failure is null or AuthenticationFailureException
            ? "This sign-in has expired, or was started elsewhere. Try again."
            : TokenEndpoint.Explain(context.Failure));
        context.HandleResponse();
        return Task.CompletedTask;
    }

    [LoggerMessage(LogLevel.Warning, "Single sign-on failed. {Reason}")]
    private static partial void LogFailure(ILogger logger, string reason);

    private async Task CheckAsync(string name, JsonWebToken token, CancellationToken cancellationToken)
    {
        EtcdClientOptions connection = Store.WithoutUser(options.Store);
        connection.Token = token.EncodedToken;
        await using var client = new EtcdClient(connection);
        try
        {
            await client.Auth.GetUserRolesAsync(Store.UserOfToken, cancellationToken: cancellationToken);
        }
        catch (EtcdException e)
        {
            throw new AuthenticationException(e.ErrorId switch
            {
                EtcdErrorId.InvalidAuthToken => $"The cluster does not accept {name}. Ask an administrator for access: the members' log has "
                    + $"the cause. Issuer: {token.Issuer}, audience: {string.Join(' ', token.Audiences)}, subject: {token.Subject}",
                EtcdErrorId.UserNotFound => $"The cluster has no user for {name}, or its authentication is disabled.",
                _ => $"The cluster could not check the token. {e.Message}",
            }, e);
        }
    }

    private void Fail(HttpContext http, string? target, string problem)
    {
        problem = problem[..Math.Min(problem.Length, ProblemLengthMax)].ReplaceLineEndings(" ");
        LogFailure(logger, problem);
        SignInRedirect.Fail(http, problem, target);
    }
}
