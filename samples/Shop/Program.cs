using System.ComponentModel;
using Etcd.Client;
using Etcd.ServiceDefaults;
using Microsoft.AspNetCore.Mvc;
using Microsoft.Extensions.Http.Resilience;
using Samples;
using Shop;

WebApplicationBuilder builder = WebApplication.CreateBuilder(args);
builder.AddServiceDefaults();
builder.AddEtcdClient("etcd");
builder.AddShopSettings();
builder.Services.AddEtcdServiceEndpointProvider();

// An order that fails is sent again, to any instance of the orders service. It keeps its id, so it is placed once.
builder.Services.AddHttpClient(CustomerSimulator.Orders, http => http.BaseAddress = new Uri("http://orders"));
builder.Services.ConfigureAll<HttpStandardResilienceOptions>(http =>
{
    http.Retry.Delay = TimeSpan.FromMilliseconds(100);
    // All instances share one circuit breaker. At the default of 10%, one failing instance would stop the orders to the others.
    http.CircuitBreaker.FailureRatio = 0.9;
});

builder.Services.AddSingleton<OrderAudit>().AddSingleton<OrderStatistics>();
builder.Services.AddSingleton<CustomerSimulator>().AddHostedService(services => services.GetRequiredService<CustomerSimulator>());
builder.Services.AddSingleton<ClusterObserver>().AddHostedService(services => services.GetRequiredService<ClusterObserver>());

WebApplication app = builder.Build();
app.MapDefaultEndpoints();
app.UseFileServer();

// What the page shows, twice a second.
app.MapGet("/live", (ClusterObserver clusterObserver, IHostApplicationLifetime lifetime, CancellationToken aborted) =>
    TypedResults.ServerSentEvents(clusterObserver.ReadAsync(lifetime.ApplicationStopping, aborted)));

// The AppHost passes these addresses.
app.MapGet("/links", (IConfiguration configuration) =>
    new { Browser = configuration["Links:Browser"], Dashboard = configuration["Links:Dashboard"] });

// Writes the setting to etcd, from where it comes back to all services like any other change.
app.MapPut("/settings/{name}", async Task<IResult> (string name, [FromBody] string value, IEtcdClient etcd, CancellationToken aborted) =>
{
    PropertyDescriptor? setting = TypeDescriptor.GetProperties(typeof(ShopSettings))[name];
    if (setting is null)
        return Results.NotFound();

    if (!setting.Converter.IsValid(value))
        return Results.BadRequest();

    await etcd.Kv.PutAsync($"config/common/Shop/{name}", value, cancellationToken: aborted);
    return Results.NoContent();
});

app.MapPut("/load", (CustomerSimulator customerSimulator) => customerSimulator.Hurry());
app.MapDelete("/load", (CustomerSimulator customerSimulator) => customerSimulator.Rest());

// The AppHost kills the process, and starts it again. These endpoints avoid POST, which other sites' pages could send.
app.MapDelete("/leader", async Task<IResult> (ClusterObserver clusterObserver, CancellationToken aborted) =>
    await clusterObserver.KillLeaderAsync(aborted) ? Results.NoContent() : Results.Conflict());

// The AppHost suspends the process for a few seconds.
app.MapPut("/leader/frozen", async Task<IResult> (ClusterObserver clusterObserver, CancellationToken aborted) =>
    await clusterObserver.FreezeLeaderAsync(aborted) ? Results.NoContent() : Results.Conflict());

app.Run();
