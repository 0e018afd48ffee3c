using System.Security.Authentication;
using Etcd.Browser.SignIn;
using Etcd.TestKit;
using Microsoft.Extensions.Logging.Testing;
using Microsoft.IdentityModel.Protocols;
using Microsoft.IdentityModel.Protocols.OpenIdConnect;
using static Etcd.TestKit.FakeIdentityProvider;

namespace Etcd.Browser.Tests.SignIn;

public sealed class TokenEndpointTests
{
    [Fact]
    public async Task Only_a_transient_failure_is_retried_and_none_shows_a_secret()
    {
        await using FakeIdentityProvider provider = await StartAsync();
        using var http = new HttpClient();
        var logger = new FakeLogger();
        var metadata = new StaticConfigurationManager<OpenIdConnectConfiguration>(new() { TokenEndpoint = $"{provider.Url}/token" });
        var endpoint = new TokenEndpoint(
            new(new(provider.Url), "browser") { ClientSecret = new(ClientSecret) }, new() { Backchannel = http, ConfigurationManager = metadata }, logger);
        string shown = "";

        Assert.NotNull((await RenewAsync(Faults.None))?.RefreshToken);
        foreach (Faults fault in (Faults[])[Faults.Revoked, Faults.WrongSecret, Faults.Opaque])
            Assert.Null(await RenewAsync(fault));

        foreach (Faults fault in (Faults[])[Faults.Down, Faults.Truncated])
            shown += await Assert.ThrowsAsync<AuthenticationException>(() => RenewAsync(fault));

        Assert.Equal(5, logger.Collector.Count);
        shown += string.Concat(logger.Collector.GetSnapshot());
        Assert.Contains("invalid_grant: The grant *** is revoked", shown, StringComparison.Ordinal);
        Assert.All(provider.Issued.Append(ClientSecret), secret => Assert.DoesNotContain(secret, shown, StringComparison.Ordinal));

        Task<Grant?> RenewAsync(Faults fault)
        {
            provider.Fault = fault;
            string refreshToken = provider.NewGrant("nonce");
            provider.Issued.Enqueue(refreshToken);
            return endpoint.RenewAsync(Person, new(refreshToken));
        }
    }
}
