#pragma warning disable ASPIREPERSISTENCE001 // Lifetimes are still experimental in Aspire.

using System.Security.Cryptography.X509Certificates;

namespace Etcd.AppHost.Tests.Services;

/// <summary>
/// What Aspire's features for containers do with a cluster of processes. No container runs: Aspire opens a tunnel to each host resource that
/// it finds among a container's dependencies, and resolves the container's variables with the tunnel's addresses.
/// </summary>
public sealed class ContainerClientTests
{
    private readonly IDistributedApplicationBuilder _builder = PreparedModel.CreateBuilder().UseTemporaryEtcd();

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    [Trait("Category", "CI")]
    public async Task A_container_gets_the_tunnels_address_of_every_member_and_no_path_of_the_host(bool hasOwnUser)
    {
        IResourceBuilder<EtcdClusterResource> etcd = _builder.AddEtcd("etcd", password: _builder.AddParameter("root", "secret")).WithMembers(3).WithTls();
        IResourceBuilder<ContainerResource> shop = _builder.AddContainer("shop", "shop");
        _ = hasOwnUser ? shop.WithEtcdService(etcd) : shop.WithReference(etcd);
        await using DistributedApplication application = await _builder.PrepareAsync();

        IReadOnlySet<IResource> tunneled = await shop.Resource.GetResourceDependenciesAsync(
            _builder.ExecutionContext, ResourceDependencyDiscoveryMode.DirectOnly, Cancel);
        Assert.Equal(etcd.Resource.Members, tunneled.OfType<EtcdMemberResource>().OrderBy(static member => member.Name, StringComparer.Ordinal));

        NetworkIdentifier network = KnownNetworkIdentifiers.DefaultAspireContainerNetwork;
        foreach ((int i, EndpointAnnotation client) in etcd.Resource.Members.Select(static member => member.Endpoint("client")).Index())
        {
            client.AllocatedEndpoint = new AllocatedEndpoint(client, "localhost", client.Port!.Value);
            client.AllAllocatedEndpoints.AddOrUpdateAllocatedEndpoint(
                network, new AllocatedEndpoint(client, "aspire.dev.internal", 1000 + i, EndpointBindingMode.SingleAddress, null, network));
        }

        IExecutionConfigurationResult given = await ExecutionConfigurationBuilder.Create(shop.Resource).WithEnvironmentVariablesConfig()
            .BuildAsync(_builder.ExecutionContext, cancellationToken: Cancel);
        Dictionary<string, string> variables = new(given.EnvironmentVariables);
        Assert.StartsWith(
            "Endpoints=https://aspire.dev.internal:1000,https://aspire.dev.internal:1001,https://aspire.dev.internal:1002;",
            variables["ConnectionStrings__etcd"], StringComparison.Ordinal);
        Assert.DoesNotMatch("localhost|ca\\.crt", string.Join('\n', variables.Values));

        using var certificate = X509Certificate2.CreateFromPem(File.ReadAllText(etcd.Resource.Certificates!.CertFile));
        Assert.True(certificate.MatchesHostname("aspire.dev.internal"));
    }

    // The README names the alternative, and must change if Aspire begins to accept the call.
    [Fact]
    public void A_cluster_has_no_persistent_lifetime() =>
        Assert.Throws<InvalidOperationException>(() => _builder.AddEtcd("etcd").WithPersistentLifetime());
}
