using Amazon;
using Amazon.Runtime;
using Amazon.Runtime.CredentialManagement;
using Amazon.RuntimeDependencies;
using Amazon.SSO;
using Amazon.SSOOIDC;

namespace Etcd.Server.Archive;

/// <summary>The credentials of an SSO profile, from the token that <c>aws sso login</c> has cached. A failure names that command.</summary>
internal sealed class SsoCredentials(SSOAWSCredentials profile) : AWSCredentials
{
    public const string LoginAdvice = "the SSO profile has no credentials; run \"aws sso login\"";

    /// <summary>Whether the selected profile, or one from which it assumes a role, uses SSO.</summary>
    public static bool IsConfigured()
    {
        var profiles = new CredentialProfileStoreChain();
        HashSet<string> seen = [];
        string? name = Environment.GetEnvironmentVariable("AWS_PROFILE") is { Length: > 0 } selected ? selected : "default";
        for (; !string.IsNullOrEmpty(name) && seen.Add(name) && profiles.TryGetProfile(name, out CredentialProfile found); name = found.Options.SourceProfile)
        {
            if (!string.IsNullOrEmpty(found.Options.SsoAccountId))
                return true;
        }

        return false;
    }

    /// <summary>
    /// Registers the SSO clients; call it before profiles are read. The SDK would load them by reflection, which fails in a native
    /// build.
    /// </summary>
    public static void RegisterClients()
    {
        GlobalRuntimeDependencyRegistry.Instance.RegisterSSOClient(static context =>
            new AmazonSSOClient(new AnonymousAWSCredentials(), Locate(new AmazonSSOConfig(), context.SSOClientContextData.Region)));
        GlobalRuntimeDependencyRegistry.Instance.RegisterSSOOIDCClient(static context =>
            new AmazonSSOOIDCClient(new AnonymousAWSCredentials(), Locate(new AmazonSSOOIDCConfig(), context.SSOOIDCClientContextData.Region)));
    }

    public override ImmutableCredentials GetCredentials() => GetCredentialsAsync().GetAwaiter().GetResult();

    public override async Task<ImmutableCredentials> GetCredentialsAsync()
    {
        try
        {
            return await profile.GetCredentialsAsync().ConfigureAwait(false);
        }
        catch (Exception e) when (e is AmazonClientException or AmazonServiceException)
        {
            throw new AmazonClientException(LoginAdvice, e);
        }
    }

    private static T Locate<T>(T config, RegionEndpoint region)
        where T : ClientConfig
    {
        // An endpoint from the environment or a profile must be assigned: otherwise the SDK's search for a region clears it.
        if (config.ServiceURL is { Length: > 0 } endpoint)
            (config.ServiceURL, config.AuthenticationRegion) = (endpoint, region.SystemName);
        else
            config.RegionEndpoint = region;

        return config;
    }
}
