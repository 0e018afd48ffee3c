using Etcd.Client.Hosting;
using Etcd.Client.Tests.Suites;
using Etcd.TestKit.Members;
using Etcd.TestKit.Network;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Microsoft.Extensions.ServiceDiscovery;

namespace Etcd.Client.Tests.Hosting;

/// <summary>Goal: .NET's service discovery finds the endpoints that are in etcd, and those that come and go.</summary>
public sealed class DiscoveryTests(ClientServerFixture member) : ClientSuite, IClassFixture<ClientServerFixture>
{
    private readonly string _service = $"orders{Guid.NewGuid():n}";

    protected override string Url => member.Url;

    private EtcdEndpointManager Manager => new(NewClient(), "services/" + _service);

    [Fact]
    public async Task Endpoints_are_those_in_etcd()
    {
        using IHost host = Build(Url);
        ServiceEndpointResolver resolver = host.Services.GetRequiredService<ServiceEndpointResolver>();
        // Without any the name is left to DNS.
        Assert.Contains(_service, Assert.Single(await ResolveAsync(resolver)), StringComparison.Ordinal);

        await Manager.AddAsync("1", new EtcdServiceEndpoint("127.0.0.1:81"), cancellationToken: Token);
        await Manager.AddAsync("2", new EtcdServiceEndpoint("https://orders-2.internal:8443"), cancellationToken: Token);
        await Manager.AddAsync("3", new EtcdServiceEndpoint(""), cancellationToken: Token);
        await UntilAsync(async () => (await ResolveAsync(resolver)).Length == 2);
        Assert.Equal(["127.0.0.1:81", "https://orders-2.internal:8443/"], await ResolveAsync(resolver));

        await Manager.RemoveAsync("1", Token);
        await UntilAsync(async () => (await ResolveAsync(resolver)).Length == 1);
        Assert.Equal(["https://orders-2.internal:8443/"], await ResolveAsync(resolver));
    }

    [Fact]
    public async Task Requests_go_to_the_instance_that_is_there()
    {
        string first = await StartAsync("first");
        string second = await StartAsync("second");
        await Manager.AddAsync("it", new EtcdServiceEndpoint(first), cancellationToken: Token);
        using IHost host = Build(Url);
        using HttpClient http = host.Services.GetRequiredService<IHttpClientFactory>().CreateClient("orders");
        Assert.Equal("first", await http.GetStringAsync($"http://{_service}/", Token));

        await Manager.AddAsync("it", new EtcdServiceEndpoint(second), cancellationToken: Token);

        await UntilAsync(async () => await http.GetStringAsync($"http://{_service}/", Token) == "second");
    }

    [Fact]
    public async Task DNS_names_are_not_looked_up_and_configuration_takes_precedence()
    {
        await Manager.AddAsync("1", new EtcdServiceEndpoint("127.0.0.1:81"), cancellationToken: Token);
        await new EtcdEndpointManager(NewClient(), "services/a.example").AddAsync("1", new EtcdServiceEndpoint("127.0.0.1:82"), cancellationToken: Token);
        using IHost host = Build(Url, ($"services:{_service}:http:0", "http://127.0.0.1:83"));
        ServiceEndpointResolver resolver = host.Services.GetRequiredService<ServiceEndpointResolver>();

        Assert.Equal(["http://127.0.0.1:83/"], await ResolveAsync(resolver));
        ServiceEndpointSource dotted = await resolver.GetEndpointsAsync("http://a.example", Token);
        Assert.DoesNotContain(dotted.Endpoints, endpoint => endpoint.ToString()!.Contains("127.0.0.1", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Known_endpoints_are_kept_during_an_outage()
    {
        InProcessMember mortal = Keep(await InProcessMember.StartAsync());
        FaultProxy proxy = Keep(FaultProxy.Start(mortal.Url));
        var manager = new EtcdEndpointManager(NewClient(mortal.Url), "services/" + _service);
        await manager.AddAsync("1", new EtcdServiceEndpoint("127.0.0.1:81"), cancellationToken: Token);
        using IHost host = Build(proxy.Url);
        ServiceEndpointResolver resolver = host.Services.GetRequiredService<ServiceEndpointResolver>();
        await UntilAsync(async () => (await ResolveAsync(resolver)).Length == 1);

        await proxy.RefuseAsync();
        proxy.Reset();
        await manager.AddAsync("2", new EtcdServiceEndpoint("127.0.0.1:82"), cancellationToken: Token);
        Assert.Equal(["127.0.0.1:81"], await ResolveAsync(resolver));

        proxy.Accept();
        await UntilAsync(async () => (await ResolveAsync(resolver)).Length == 2);
    }

    [Fact]
    public async Task Known_endpoints_outlive_a_disposed_provider()
    {
        FaultProxy proxy = NewProxy();
        await Manager.AddAsync("1", new EtcdServiceEndpoint("127.0.0.1:81"), cancellationToken: Token);
        using IHost host = Build(proxy.Url);
        await using (ServiceEndpointResolver first = NewResolver())
            Assert.Equal(["127.0.0.1:81"], await ResolveAsync(first));

        await proxy.RefuseAsync();
        proxy.Reset();

        await using ServiceEndpointResolver second = NewResolver();
        Assert.Equal(["127.0.0.1:81"], await ResolveAsync(second));

        // Each HTTP handler gets one of its own in this way.
        ServiceEndpointResolver NewResolver() => new ServiceCollection().AddLogging().AddServiceDiscoveryCore()
            .AddSingleton(host.Services.GetServices<IServiceEndpointProviderFactory>().Single(static f => f is IDisposable))
            .BuildServiceProvider().GetRequiredService<ServiceEndpointResolver>();
    }

    [Theory]
    [InlineData("localhost")]
    [InlineData("LOCALHOST")]
    [InlineData("[::1]")]
    public void Local_host_names_are_not_looked_up(string host) => Assert.False(new EtcdServiceDiscoveryOptions().Handles(host));

    [Fact]
    public async Task An_endpoint_name_selects_its_address()
    {
        using var server = new IdleServer();
        server.Features.Set<IServerAddressesFeature>(new ServerAddressesFeature { Addresses = { "http://a:81", "http://a:82" } });
        await StartRegisteredAsync(Url, services => services
            .AddSingleton<IServer>(server)
            .AddSingleton<IConfiguration>(new ConfigurationBuilder().AddInMemoryCollection([new("Kestrel:Endpoints:Grpc:Url", "http://*:82")]).Build())
            .AddEtcdServiceRegistration(_service, static o => o.NamedAddresses["admin"] = "http://a:83"));
        await UntilAsync(async () => (await Manager.ListAsync(Token)).Endpoints.Count == 3);
        using IHost host = Build(Url);

        foreach ((string name, string address) in new[] { ("", "http://a:81/"), ("_http.", "http://a:81/"), ("_grpc.", "http://a:82/"), ("_admin.", "http://a:83/") })
        {
            ServiceEndpointSource found = await host.Services.GetRequiredService<ServiceEndpointResolver>().GetEndpointsAsync($"http://{name}{_service}", Token);
            Assert.Equal(address, Assert.Single(found.Endpoints).EndPoint.ToString());
        }
    }

    [Fact]
    public async Task Endpoint_names_do_not_downgrade_a_request_from_TLS()
    {
        foreach ((string name, string address) in new[] { ("Http", "http://a:1/"), ("HttpsInlineCertFile", "https://a:2/") })
            await Manager.AddAsync(name, new EtcdServiceEndpoint(address, System.Text.Json.JsonElement.Parse($$"""{"name":"{{name}}"}""")), cancellationToken: Token);
        using IHost host = Build(Url);

        Assert.Equal(["https://a:2/"], await ResolveAsync(host.Services.GetRequiredService<ServiceEndpointResolver>(), "https+http"));
    }

    [Theory]
    [InlineData("https+http", "http://a:1/", "http://a:1/")]
    [InlineData("https+http", "http://a:1/ https://a:2/ https://b:2/", "https://a:2/ https://b:2/")]
    [InlineData("http", "http://a:1/ https://a:2/", "http://a:1/")]
    [InlineData("http", "https://a:2/", "https://a:2/")]
    [InlineData("https", "http://a:1/ 127.0.0.1:3", "127.0.0.1:3")]
    [InlineData("http", "grpc://portless tcp://127.0.0.1:3", "127.0.0.1:3")]
    [InlineData("https+http", "http://a:1/ 127.0.0.1:3", "127.0.0.1:3", false)]
    public async Task An_address_keeps_its_scheme_and_no_request_is_downgraded(string scheme, string registered, string used, bool allowsHttp = true)
    {
        foreach (string address in registered.Split(' '))
            await Manager.AddAsync(address, new EtcdServiceEndpoint(address), cancellationToken: Token);
        using IHost host = Build(Url);
        ServiceDiscoveryOptions options = host.Services.GetRequiredService<IOptions<ServiceDiscoveryOptions>>().Value;
        (options.AllowAllSchemes, options.AllowedSchemes) = (allowsHttp, ["https"]);

        Assert.Equal(used.Split(' '), await ResolveAsync(host.Services.GetRequiredService<ServiceEndpointResolver>(), scheme));
    }

    [Fact]
    public async Task A_registered_server_gets_requests()
    {
        await StartRegisteredAsync(Url, static _ => { });
        await RegisteredAsync();
        using IHost host = Build(Url);
        using HttpClient http = host.Services.GetRequiredService<IHttpClientFactory>().CreateClient("orders");

        Assert.Equal("registered", await http.GetStringAsync($"https+http://{_service}/", Token));
    }

    [Theory]
    [InlineData("http://[::]:81", null, @"^http://([1-9][\d.]+|\[\w.+\]):81$")]
    [InlineData("http://0.0.0.0:81", null, @"^http://[1-9][\d.]+:81$")]
    [InlineData("https://*:82/api", "a.test", "^https://a.test:82/api$")]
    public async Task A_wildcard_is_replaced_and_a_unix_socket_is_skipped(string listening, string? host, string expected)
    {
        using var server = new IdleServer();
        var feature = new ServerAddressesFeature { Addresses = { listening, "http://unix:/run/a.sock" } };
        server.Features.Set<IServerAddressesFeature>(feature);

        await StartRegisteredAsync(Url, services => services.AddSingleton<IServer>(server).AddEtcdServiceRegistration(_service, o => o.Host = host));

        Assert.Matches(expected, await RegisteredAsync());
    }

    private async Task<string> RegisteredAsync()
    {
        EtcdEndpointManager manager = Manager;
        await UntilAsync(async () => (await manager.ListAsync(Token)).Endpoints.Count > 0);
        return Assert.Single((await manager.ListAsync(Token)).Endpoints.Values).Address;
    }

    private Task<WebApplication> StartRegisteredAsync(string url, Action<IServiceCollection> configure) =>
        StartServerAsync("registered", services => configure(services.AddEtcdClient(url).AddEtcdServiceRegistration(_service)));

    private IHost Build(string url, params (string Key, string Value)[] settings)
    {
        HostApplicationBuilder builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddInMemoryCollection(
            [new("ConnectionStrings:etcd", url), .. settings.Select(pair => KeyValuePair.Create(pair.Key, (string?)pair.Value))]);
        builder.AddEtcdClient("etcd");
        builder.Services.AddServiceDiscovery().AddEtcdServiceEndpointProvider(options => options.Timeout = Patience);
        builder.Services.AddHttpClient("orders").AddServiceDiscovery();
        return builder.Build();
    }

    private async Task<string[]> ResolveAsync(ServiceEndpointResolver resolver, string scheme = "http") =>
        [.. (await resolver.GetEndpointsAsync($"{scheme}://{_service}", Token)).Endpoints.Select(endpoint => endpoint.EndPoint.ToString()!)];

    private async Task<string> StartAsync(string answer) => new Uri((await StartServerAsync(answer)).Urls.Single()).Authority;

    private async Task<WebApplication> StartServerAsync(string answer, Action<IServiceCollection>? configure = null)
    {
        WebApplicationBuilder builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        builder.WebHost.UseUrls("http://127.0.0.1:0");
        configure?.Invoke(builder.Services);
        WebApplication server = Keep(builder.Build());
        server.Run(context => context.Response.WriteAsync(answer));
        await server.StartAsync(Token);
        return server;
    }

    private sealed class IdleServer : IServer
    {
        public IFeatureCollection Features { get; } = new FeatureCollection();

        public Task StartAsync<TContext>(IHttpApplication<TContext> application, CancellationToken cancellationToken)
            where TContext : notnull => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public void Dispose()
        {
        }
    }
}
