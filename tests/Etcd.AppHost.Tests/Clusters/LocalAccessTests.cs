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

    [Theory]
    [InlineData("Accept", "*/*", HttpStatusCode.OK)]
    [InlineData("Origin", "https://page.example", HttpStatusCode.Forbidden)]
    [InlineData("Host", "page.example", HttpStatusCode.Forbidden)]
    public async Task No_page_reaches_the_peer_port(string header, string value, HttpStatusCode expected)
    {
        using var http = new HttpClient { DefaultRequestHeaders = { { header, value } } };

        using HttpResponseMessage response = await http.GetAsync($"{clusters.PlainCluster.Members[0].Peer.Url}/members", Cancel);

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

    [Theory]
    [InlineData("")]
    [InlineData(null)]
    public async Task An_empty_or_missing_password_is_named_and_no_member_runs(string? password)
    {
        using var folder = new TempFolder();
        await using DistributedApplication application = await StartAsync(folder, password);

        ResourceEvent ended = await application.ResourceNotifications
            .WaitForResourceAsync("etcd-0", static e => KnownResourceStates.TerminalStates.Contains(e.Snapshot.State?.Text), Cancel).WaitAsync(Patience, Cancel);
        LogLine line = await application.Services.GetRequiredService<ResourceLoggerService>().WatchAsync(ended.ResourceId).SelectMany(static lines => lines)
            .FirstAsync(static line => line.Content.Contains("cannot start", StringComparison.Ordinal), Cancel).AsTask().WaitAsync(Patience, Cancel);

        Assert.EndsWith("The password of 'etcd' is empty. Give the parameter 'password' a value, and start the AppHost again.", line.Content, StringComparison.Ordinal);
    }

    private static async Task<DistributedApplication> StartAsync(TempFolder folder, string? password)
    {
        IDistributedApplicationTestingBuilder builder = RunningClusters.CreateBuilder();
        IResourceBuilder<ParameterResource> parameter =
            password is null ? builder.AddParameter("password", secret: true) : builder.AddParameter("password", password, secret: true);
        builder.AddEtcd("etcd", password: parameter).WithDataDirectory(folder.File("data"));
        DistributedApplication application = await builder.BuildAsync(Cancel);
        await application.StartAsync(Cancel);
        return application;
    }
}
