using AppHost.Samples;
using Aspire.Hosting.Lifecycle;
using Aspire.Hosting.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging.Abstractions;

namespace Etcd.AppHost.Tests.AppHost;

/// <summary>
/// The model that the AppHost's own Program declares. The tests must not call BuildAsync: that resumes the entry point, whose start hooks
/// change the model on another thread.
/// </summary>
public sealed class AppHostModelTests
{
    private readonly string _cluster = $"model-{Guid.NewGuid():N}";

    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData(3)]
    [InlineData(5, "--members", "5")]
    public async Task Members_run_the_built_server_below_the_cluster(int count, params string[] args)
    {
        await using IDistributedApplicationTestingBuilder builder = await CreateAsync(["--no-samples", .. args]);

        EtcdClusterResource cluster = Assert.Single(builder.Resources.OfType<EtcdClusterResource>());
        Assert.Equal(["etcd", .. Enumerable.Range(0, count).Select(i => $"etcd-{i}")], [cluster.Name, .. cluster.Members.Select(m => m.Name)]);
        Assert.All(cluster.Members, member =>
        {
            Assert.True(File.Exists(member.Command + (OperatingSystem.IsWindows() ? ".exe" : "")), member.Command);
            Assert.Equal([("client", false), ("peer", false)], member.Annotations.OfType<EndpointAnnotation>().Select(e => (e.Name, e.IsProxied)));
            Assert.Same(cluster, member.Parent);
        });
    }

    [Fact]
    public async Task Key_browser_listens_on_loopback_only()
    {
        await using IDistributedApplicationTestingBuilder builder = await CreateAsync(["--no-samples"]);

        EtcdBrowserResource page = Assert.Single(builder.Resources.OfType<EtcdBrowserResource>());
        Assert.Equal(("etcd-browser", "etcd"), (page.Name, page.Parent.Name));
        Assert.True(File.Exists(page.Command + (OperatingSystem.IsWindows() ? ".exe" : "")), page.Command);
        Assert.Equal("localhost", Assert.Single(page.Annotations.OfType<EndpointAnnotation>()).TargetHost);
    }

    [Fact]
    public async Task Samples_wait_for_the_cluster_and_not_for_each_of_its_members()
    {
        await using IDistributedApplicationTestingBuilder builder = await CreateAsync([]);

        ProjectResource[] samples = builder.Resources.OfType<ProjectResource>().ToArray();
        Assert.Equal(["shop", "orders-0", "orders-1", "orders-2", "scheduler-0", "scheduler-1"], samples.Select(s => s.Name));
        Assert.All(samples, s => Assert.Equal(["etcd"], s.Annotations.OfType<WaitAnnotation>().Select(wait => wait.Resource.Name)));
    }

    [Fact]
    public async Task A_sample_starts_from_its_assembly()
    {
        string assembly = Assert.Single(await ShopArgumentsAsync());

        Assert.Equal(("Shop.dll", true), (Path.GetFileName(assembly), File.Exists(assembly)));
    }

    [Theory]
    [InlineData("DEBUG_SESSION_PORT")]
    [InlineData("DOTNET_WATCH")]
    public async Task An_IDE_or_dotnet_watch_launches_the_project_itself(string setting) => Assert.Empty(await ShopArgumentsAsync($"{setting}=1"));

    /// <summary>Without a step, Aspire runs all of them, including those that build and push images.</summary>
    [Fact]
    public async Task Publishing_the_manifest_selects_that_step_and_this_server_with_a_password()
    {
        await using IDistributedApplicationTestingBuilder builder = await CreateAsync(["--publisher", "manifest"]);

        Assert.Equal("publish-manifest", builder.Configuration["Pipeline:Step"]);
        Assert.Equal(["etcd-join-secret", "etcd-password"], builder.Resources.OfType<ParameterResource>().Select(p => p.Name));
    }

    private static async Task<IEnumerable<string>> ShopArgumentsAsync(params string[] settings)
    {
        IDistributedApplicationBuilder builder = DistributedApplication.CreateBuilder(settings);
        ProjectResource shop = builder.AddProject<Projects.Shop>("shop", launchProfileName: null).WithDirectLaunch().Resource;
        IExecutionConfigurationResult launch = await ExecutionConfigurationBuilder.Create(shop).WithArgumentsConfig()
            .BuildAsync(builder.ExecutionContext, NullLogger.Instance, Cancel);
        return launch.Arguments.Select(static a => a.Value);
    }

    private async Task<IDistributedApplicationTestingBuilder> CreateAsync(string[] args)
    {
        IDistributedApplicationTestingBuilder builder =
            await DistributedApplicationTestingBuilder.CreateAsync<Projects.AppHost>(["--cluster", _cluster, .. args], Cancel);
        // Disposal resumes the entry point too. End it before its start hooks claim ports and create a data directory.
        builder.Services.AddSingleton<IDistributedApplicationEventingSubscriber>(static _ => throw new HostAbortedException());
        return builder;
    }
}
