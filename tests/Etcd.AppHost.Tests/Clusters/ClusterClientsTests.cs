using Aspire.Hosting.Run;
using Etcd.Testing;
using Etcd.TestKit.Processes;

namespace Etcd.AppHost.Tests.Clusters;

/// <summary>What the AppHost itself asks clusters.</summary>
public sealed class ClusterClientsTests
{
    private readonly IDistributedApplicationBuilder _builder =
        DistributedApplication.CreateBuilder(new DistributedApplicationOptions { AssemblyName = "AppHost", DisableDashboard = true });

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    /// <summary>An exception would end the service that asks, and with it the application.</summary>
    [Fact]
    public async Task Without_a_value_for_its_password_a_cluster_does_not_answer()
    {
        ClusterReport report = await AskAsync(_builder.AddParameter("password", secret: true), FreePorts.TakeRow(1));

        Assert.Equal(["etcd-0 does not respond"], report.Problems);
    }

    [Theory]
    [InlineData("changed", "etcd-0 rejects the password.")]
    [InlineData(null, "etcd-0 requires a password.")]
    [Trait("Category", "CI")]
    public async Task A_password_other_than_the_stored_one_is_named_as_the_cause(string? password, string cause)
    {
        await using EtcdTestServer server = await EtcdTestServer.StartAsync(new() { RootPassword = "stored" }, Cancel);

        ClusterReport report = await AskAsync(password is null ? null : _builder.AddParameter("password", password), server.Port);

        Assert.StartsWith($"{cause} The root password is stored with the data.", report.Failure, StringComparison.Ordinal);
    }

    private async Task<ClusterReport> AskAsync(IResourceBuilder<ParameterResource>? password, int port)
    {
        EtcdClusterResource cluster = _builder.AddEtcd("etcd", password: password).Resource;
        EndpointAnnotation endpoint = cluster.Members[0].Endpoint("client");
        endpoint.AllocatedEndpoint = new AllocatedEndpoint(endpoint, "127.0.0.1", port);
        await using var clients = new ClusterClients();
        return await clients.GetReportAsync(cluster, Cancel);
    }
}
