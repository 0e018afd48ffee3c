using Etcd.Configuration;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Hosting;

namespace Etcd.AppHost.Tests.Services;

/// <summary>Goal: local services get a minute to load their settings. Method: this process takes the variable that an AppHost passes.</summary>
[CollectionDefinition(nameof(LoadTimeoutTests), DisableParallelization = true)]
[Collection(nameof(LoadTimeoutTests))]
public sealed class LoadTimeoutTests : IDisposable
{
    private const string Variable = "ETCD_CONFIGURATION_DEFAULT_LOAD_TIMEOUT";

    public void Dispose() => Environment.SetEnvironmentVariable(Variable, null);

    [Fact]
    public async Task A_service_gets_a_minute_unless_it_sets_its_own_timeout()
    {
        IDistributedApplicationBuilder builder = PreparedModel.CreateBuilder().UseTemporaryEtcd();
        IResourceBuilder<EtcdClusterResource> etcd = builder.AddEtcd("etcd");
        IResourceBuilder<ExecutableResource> root = builder.AddExecutable("a", "a", ".").WithReference(etcd);
        IResourceBuilder<ExecutableResource> limited = builder.AddExecutable("b", "b", ".").WithEtcdService(etcd);
        IResourceBuilder<ExecutableResource> unrelated = builder.AddExecutable("c", "c", ".");
        await using DistributedApplication application = await builder.PrepareAsync();

        foreach ((IResourceBuilder<ExecutableResource> service, int seconds) in new[] { (root, 60), (limited, 60), (unrelated, 10) })
        {
            Environment.SetEnvironmentVariable(Variable, (await service.EnvironmentAsync()).GetValueOrDefault(Variable));

            Assert.Equal(TimeSpan.FromSeconds(seconds), new EtcdConfigurationSource().LoadTimeout);
            Assert.Equal(TimeSpan.FromSeconds(seconds), TimeoutOfHost(configured: null));
            Assert.Equal(TimeSpan.FromSeconds(3), TimeoutOfHost("00:00:03"));
        }
    }

    [Theory]
    [InlineData("soon")]
    [InlineData("60")]
    [InlineData("00:00:00")]
    public void An_invalid_default_is_rejected_by_name(string value)
    {
        Environment.SetEnvironmentVariable(Variable, value);

        Assert.StartsWith(Variable, Assert.Throws<InvalidOperationException>(() => new EtcdConfigurationSource()).Message, StringComparison.Ordinal);
    }

    private static TimeSpan TimeoutOfHost(string? configured)
    {
        HostApplicationBuilder builder = Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection(configured is null ? [] : [new("Aspire:Etcd:Configuration:LoadTimeout", configured)]);
        TimeSpan timeout = default;
        builder.AddEtcdConfiguration("etcd", static settings => settings.Optional = true, source => timeout = source.LoadTimeout);
        return timeout;
    }
}
