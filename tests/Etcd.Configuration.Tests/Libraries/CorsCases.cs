using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using static Etcd.Configuration.Tests.Libraries.Change;

namespace Etcd.Configuration.Tests.Libraries;

internal static class CorsCases
{
    public static LibraryCase[] All =>
    [
        new("CORS: a policy with a list of origins")
        {
            Settings = ["Cors:Origins:0=https://shop.test", "Cors:MaxAge=00:10:00"],
            Configure = static b => b.Services.AddCors(cors => cors.AddDefaultPolicy(policy => policy
                .WithOrigins(b.Configuration.GetSection("Cors:Origins").Get<string[]>() ?? [])
                .SetPreflightMaxAge(b.Configuration.GetValue<TimeSpan>("Cors:MaxAge")))),
            Map = static app =>
            {
                app.UseCors();
                app.MapGet("/cart", static () => "cart");
            },
            Observe = static async visit =>
            {
                await visit.GetFromAsync("https://shop.test", "/cart");
                await visit.GetFromAsync("https://partner.test", "/cart");
            },
            Changes = [Good("Cors:Origins:1=https://partner.test"), Refused("Cors:MaxAge=soon"), Misspelt("Cors:Orgins:1=https://partner.test")],
        },
    ];
}
