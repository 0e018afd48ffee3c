using Amazon;
using Amazon.Runtime;
using Amazon.Runtime.Credentials;
using Amazon.Runtime.SharedInterfaces;
using Amazon.SecurityToken;

namespace Etcd.Server.Archive;

/// <summary>
/// The credentials that the SDK's default chain finds, with roles assumed through an STS client that is created here. The SDK would load
/// that client by reflection, which fails in a native build. Its registry for native builds is no substitute: a registered factory is not
/// given the source credentials of a <c>role_arn</c> profile.
/// </summary>
/// <param name="http">The connections for STS.</param>
internal sealed class S3Credentials(HttpClientFactory http) : AWSCredentials, IDisposable
{
    private readonly DefaultAWSCredentialsIdentityResolver _chain = new();
    private (AWSCredentials Found, AWSCredentials Usable) _current;

    static S3Credentials() => SsoCredentials.RegisterClients();

    /// <summary>Whether a request is waiting for credentials.</summary>
    public bool IsFetching { get; private set; }

    public override ImmutableCredentials GetCredentials() => GetCredentialsAsync().GetAwaiter().GetResult();

    public override async Task<ImmutableCredentials> GetCredentialsAsync()
    {
        IsFetching = true;
        try
        {
            // The chain returns the same instance until a profile file changes.
            AWSCredentials found = await FindAsync().ConfigureAwait(false);
            if (found != _current.Found)
                _current = (found, WithOwnSts(found));

            return await _current.Usable.GetCredentialsAsync().ConfigureAwait(false);
        }
        finally
        {
            IsFetching = false;
        }
    }

    public void Dispose() => _chain.Dispose();

    private async Task<AWSCredentials> FindAsync()
    {
        try
        {
            return await _chain.ResolveIdentityAsync(clientConfig: null).ConfigureAwait(false);
        }
        catch (AmazonClientException) when (SsoCredentials.IsConfigured())
        {
            // Without a cached token, the SDK's own message says that SSO profiles are not allowed.
            throw new AmazonClientException(SsoCredentials.LoginAdvice);
        }
    }

    private AWSCredentials WithOwnSts(AWSCredentials found) => found switch
    {
        AssumeRoleAWSCredentials role => new AssumedRole(
            http,
            WithOwnSts(role.SourceCredentials),
            sts => sts.CredentialsFromAssumeRoleAuthenticationAsync(role.RoleArn, role.RoleSessionName, role.Options)),
        // Kubernetes rotates the token, so it is read for each renewal.
        AssumeRoleWithWebIdentityCredentials web => new AssumedRole(
            http,
            new AnonymousAWSCredentials(),
            sts => sts.CredentialsFromAssumeRoleWithWebIdentityAuthenticationAsync(
                File.ReadAllText(web.WebIdentityTokenFile), web.RoleArn, web.RoleSessionName, new())),
        SSOAWSCredentials sso => new SsoCredentials(sso),
        _ => found,
    };

    /// <summary>Temporary credentials, renewed before they expire.</summary>
    private sealed class AssumedRole(
        HttpClientFactory http, AWSCredentials source, Func<ICoreAmazonSTS, Task<AssumeRoleImmutableCredentials>> assume) : RefreshingAWSCredentials
    {
        // Covers clock skew against the store.
        private static readonly TimeSpan RenewalMargin = TimeSpan.FromMinutes(5);

        protected override CredentialsRefreshState GenerateNewCredentials() => GenerateNewCredentialsAsync().GetAwaiter().GetResult();

        protected override async Task<CredentialsRefreshState> GenerateNewCredentialsAsync()
        {
            PreemptExpiryTime = RenewalMargin;
            var config = new AmazonSecurityTokenServiceConfig { HttpClientFactory = http };
            // An endpoint from the environment or a profile must be assigned: otherwise the SDK's search for a region clears it.
            if (config.ServiceURL is { Length: > 0 } endpoint)
                (config.ServiceURL, config.AuthenticationRegion) = (endpoint, S3Session.SigningRegion);
            else
                config.RegionEndpoint ??= RegionEndpoint.USEast1;

            using var sts = new AmazonSecurityTokenServiceClient(source, config);
            AssumeRoleImmutableCredentials assumed = await assume(sts).ConfigureAwait(false);
            return new CredentialsRefreshState(assumed, assumed.Expiration);
        }
    }
}
