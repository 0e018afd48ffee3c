using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using static Etcd.Configuration.Tests.Libraries.Change;

namespace Etcd.Configuration.Tests.Libraries;

internal static class HttpClientCases
{
    public static LibraryCase[] All =>
    [
        new("HttpClientFactory: an address that is read for each client")
        {
            Settings = ["Stock:Url={backend}/old"],
            Configure = static b => b.Services.AddHttpClient("stock", http => http.BaseAddress = new(b.Configuration["Stock:Url"]!)),
            Map = MapStock,
            Observe = static visit => visit.GetAsync("/stock"),
            Changes = [Live("Stock:Url={backend}/new"), Refused("Stock:Url=stock.test").PassesCheck(BlindSpot.RefusedWhenUsed), Misspelt("Stock:Uri={backend}/new")],
        },
        new("HttpClientFactory: an address that is read at startup")
        {
            Settings = ["Stock:Url={backend}/old"],
            Configure = static b =>
            {
                var address = new Uri(b.Configuration["Stock:Url"]!);
                b.Services.AddHttpClient("stock", http => http.BaseAddress = address);
            },
            Map = MapStock,
            Observe = static visit => visit.GetAsync("/stock"),
            Changes = [Good("Stock:Url={backend}/new"), Refused("Stock:Url=stock.test").PassesCheck(BlindSpot.ReadByStartupCode), Misspelt("Stock:Uri={backend}/new")],
        },
    ];

    private static void MapStock(WebApplication app) => app.MapGet("/stock", static async (IHttpClientFactory clients) =>
    {
        using HttpClient http = clients.CreateClient("stock");
        return await http.GetStringAsync(http.BaseAddress);
    });
}
