using System.Net;
using Aspire.Hosting.Testing;
using Etcd.Client;
using Etcd.TestKit.Processes;
using Microsoft.Extensions.DependencyInjection;

namespace Etcd.AppHost.Tests.Clusters;

/// <summary>Goal: with its defaults, a local cluster serves neither the pages of other sites nor, with a password, any anonymous client.</summary>
[Collection(RunningClusters.Collection)]
[Trait("Category", "CI")]
public sealed class LocalAccessTests(RunningClusters clusters)
{
    private static CancellationToken Cancel => TestContext.Current.CancellationToken;

    [Theory]
    [InlineData("Origin", "http://localhost:5173", HttpStatusCode.OK)]
    [InlineData("Origin", "https://page.example", HttpStatusCode.Forbidden)]
    [InlineData("Host", "host.docker.internal", HttpStatusCode.OK)]
    [InlineData("Host", "page.example", HttpStatusCode.MisdirectedRequest)]
    public async Task Only_local_pages_read_keys(string header, string value, HttpStatusCode expected)
    {
        using var http = new HttpClient { DefaultRequestHeaders = { { header, value } } };

        using HttpResponseMessage response =
            await http.PostAsync($"{clusters.PlainCluster.Members[0].Client.Url}/v3/kv/range", new StringContent("""{"key":"YQ=="}"""), Cancel);

        Assert.Equal(expected, response.StatusCode);
    }

    [Fact]
    public async Task An_anonymous_client_that_writes_from_the_start_is_never_served()
    {
        using var folder = new TempFolder();
        await using DistributedApplication application = await StartAsync(folder, "secret");
        var cluster = (EtcdClusterResource)application.Services.GetRequiredService<DistributedApplicationModel>().Resources.Single(static r => r.Name == "etcd");
        using var http = new HttpClient();
        Task healthy = application.ResourceNotifications.WaitForResourceHealthyAsync("etcd", Cancel).WaitAsync(2 * Patience, Cancel);

        HashSet<HttpStatusCode?> seen = [];
        while (!healthy.IsCompleted)
            seen.Add(await TryPutAsync());
        await healthy;

        Assert.DoesNotContain(HttpStatusCode.OK, seen);
        Assert.Equal(HttpStatusCode.BadRequest, await TryPutAsync());
        await using var root = new EtcdClient((await application.GetConnectionStringAsync("etcd", Cancel))!);
        Assert.Null(await root.Kv.GetAsync("a", null, Cancel));

        async Task<HttpStatusCode?> TryPutAsync()
        {
            try
            {
                using HttpResponseMessage response = await http.PostAsync($"{cluster.Members[0].Client.Url}/v3/kv/put", new StringContent("""{"key":"YQ=="}"""), Cancel);
                return response.StatusCode;
            }
            catch (HttpRequestException)
            {
                return null;
            }
        }
    }

    [Fact]
    public async Task An_empty_password_is_named_and_no_member_runs()
    {
        using var folder = new TempFolder();
        await using DistributedApplication application = await StartAsync(folder, "");

        ResourceEvent failed = await application.ResourceNotifications
            .WaitForResourceAsync("etcd", static e => e.Snapshot.HealthReports.Any(static r => r.Description is not null), Cancel).WaitAsync(Patience, Cancel);
        ResourceEvent exited = await application.ResourceNotifications
            .WaitForResourceAsync("etcd-0", static e => e.Snapshot.ExitCode is not null, Cancel).WaitAsync(Patience, Cancel);

        Assert.Equal(
            "The password of 'etcd' is empty. Give the parameter 'password' a value, and start the AppHost again.",
            failed.Snapshot.HealthReports.Single().Description);
        Assert.Equal(1, exited.Snapshot.ExitCode);
    }

    private static async Task<DistributedApplication> StartAsync(TempFolder folder, string password)
    {
        IDistributedApplicationTestingBuilder builder = RunningClusters.CreateBuilder();
        builder.AddEtcd("etcd", password: builder.AddParameter("password", password, secret: true)).WithDataDirectory(folder.File("data"));
        DistributedApplication application = await builder.BuildAsync(Cancel);
        await application.StartAsync(Cancel);
        return application;
    }
}
