using Etcd.AppHost.Tests.Services;

namespace Etcd.AppHost.Tests.Clusters;

public sealed class LocalRuntimeTests
{
    [Fact]
    public async Task A_local_member_has_runtime_settings_that_the_AppHost_can_override()
    {
        IDistributedApplicationBuilder builder = PreparedModel.CreateBuilder();
        EtcdClusterResource cluster = builder.AddEtcd("etcd")
            .ConfigureMembers(static member => member.WithEnvironment("DOTNET_TC_CallCountingDelayMs", "64")).Resource;
        await using DistributedApplication application = await builder.PrepareAsync();

        Dictionary<string, string> variables = await builder.CreateResourceBuilder(cluster.Members[0]).EnvironmentAsync();

        Assert.Equal(("0", "64"), (variables["DOTNET_ThreadPool_UnfairSemaphoreSpinLimit"], variables["DOTNET_TC_CallCountingDelayMs"]));
    }
}
