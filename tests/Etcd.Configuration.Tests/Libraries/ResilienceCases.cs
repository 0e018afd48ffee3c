using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Http.Resilience;
using Polly;
using static Etcd.Configuration.Tests.Libraries.Change;

namespace Etcd.Configuration.Tests.Libraries;

/// <summary>The application calls a service that is down, and tells its client how often it has tried.</summary>
internal static class ResilienceCases
{
    private const string Attempts = "Stock:Retry:MaxRetryAttempts";

    public static LibraryCase[] All =>
    [
        new("HTTP resilience: the standard handler")
        {
            // An open circuit would make a response depend on earlier visits.
            Settings = ["Backend={backend}", $"{Attempts}=1", "Stock:Retry:Delay=00:00:00", "Stock:CircuitBreaker:MinimumThroughput=1000000"],
            Configure = static b => b.Services.AddHttpClient("stock").AddStandardResilienceHandler().Configure(b.Configuration.GetSection("Stock")),
            Map = MapStock,
            Observe = static visit => visit.GetAsync("/stock"),
            Changes =
            [
                Live($"{Attempts}=2"), Refused("Stock:AttemptTimeout:Timeout=00:01:00"),
                Misspelt("Stock:Retry:BackoffType=Exponental"), Misspelt("Stock:Retry:MaxRetryAttemps=2"),
            ],
        },
        new("HTTP resilience: a pipeline of its own beside an endpoint")
        {
            Settings = ["Backend={backend}", $"{Attempts}=1"],
            Configure = static b => b.Services.AddHttpClient("stock").AddResilienceHandler("retry", pipeline => pipeline.AddRetry(
                new HttpRetryStrategyOptions { MaxRetryAttempts = b.Configuration.GetValue<int>(Attempts), Delay = TimeSpan.Zero })),
            Map = static app =>
            {
                MapStock(app);
                app.MapGet("/info", static (IConfiguration configuration) => configuration[Attempts]);
            },
            Observe = static visit => visit.GetAsync("/stock", "/info"),
            Changes = [Good($"{Attempts}=2").Copied(), Refused($"{Attempts}=0").PassesCheck(BlindSpot.RefusedWhenUsed).Copied(), Misspelt("Stock:Retry:MaxRetries=2")],
        },
    ];

    private static void MapStock(WebApplication app) => app.MapGet("/stock", static async (IHttpClientFactory clients, IConfiguration configuration) =>
    {
        using HttpClient http = clients.CreateClient("stock");
        using HttpResponseMessage response = await http.GetAsync(new Uri($"{configuration["Backend"]}/down/{Guid.NewGuid()}"));
        return await response.Content.ReadAsStringAsync();
    });
}
