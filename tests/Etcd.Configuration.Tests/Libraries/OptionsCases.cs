using Etcd.Configuration.GeneratedBinder;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using static Etcd.Configuration.Tests.Libraries.Change;

namespace Etcd.Configuration.Tests.Libraries;

/// <summary>An application's own settings, with each binder and with none.</summary>
internal static class OptionsCases
{
    private static string[] Cart => ["Cart:Limit=10", "Cart:Countries:0=DE"];

    public static LibraryCase[] All =>
    [
        .. With("Reflection binder", static s => s.AddOptions<CartOptions>().BindConfiguration("Cart"), static c => c.GetSection("Cart").Get<CartOptions>()!),
        .. With("Generated binder", GeneratedBinding.BindCart, GeneratedBinding.GetCart),
        new("IConfiguration: a lazily created singleton beside an endpoint")
        {
            Settings = Cart,
            Configure = static b => b.Services.AddSingleton(static s => new Checkout(s.GetRequiredService<IConfiguration>().GetValue<int>("Cart:Limit"))),
            Map = static app =>
            {
                app.MapGet("/checkout", static (Checkout checkout) => checkout.Limit);
                app.MapGet("/info", static (IConfiguration configuration) => configuration["Cart:Limit"]);
            },
            Observe = static visit => visit.GetAsync("/checkout", "/info"),
            Changes = [Good("Cart:Limit=20").Copied(), Refused("Cart:Limit=ten").PassesCheck(BlindSpot.RefusedWhenUsed).Copied(), Misspelt("Cart:Limt=20")],
        },
        new("A singleton that copies a monitor's value")
        {
            Settings = Cart,
            Configure = static b => b.Services.Configure<CartOptions>(b.Configuration.GetSection("Cart"))
                .AddSingleton(static s => new Checkout(s.GetRequiredService<IOptionsMonitor<CartOptions>>().CurrentValue.Limit)),
            Map = static app => app.MapGet("/checkout", static (Checkout checkout) => checkout.Limit),
            Observe = static visit => visit.GetAsync("/checkout"),
            Changes = [Good("Cart:Limit=20").Copied(), Refused("Cart:Limit=ten"), Misspelt("Cart:Limt=20")],
        },
        new("IConfiguration: middleware beside a monitor")
        {
            Settings = Cart,
            Configure = static b => b.Services.Configure<CartOptions>(b.Configuration.GetSection("Cart")),
            Map = static app =>
            {
                app.Use(next =>
                {
                    string country = app.Configuration["Cart:Countries:0"] ?? throw new InvalidOperationException("There is no home country.");
                    return http => http.Request.Path == "/home" ? http.Response.WriteAsync(country) : next(http);
                });
                app.MapGet("/cart", static (IOptionsMonitor<CartOptions> cart) => cart.CurrentValue.ToString());
            },
            Observe = static visit => visit.GetAsync("/home", "/cart"),
            Changes = [Good("Cart:Countries:0=FR"), Refused("Cart:Countries:0").PassesCheck(BlindSpot.ReadByStartupCode), Misspelt("Cart:Contries:0=FR")],
        },
    ];

    private static LibraryCase[] With(string binder, Func<IServiceCollection, OptionsBuilder<CartOptions>> bind, Func<IConfiguration, CartOptions> get) =>
    [
        new($"{binder}: a monitor")
        {
            Settings = Cart,
            Configure = b => bind(b.Services).ValidateDataAnnotations().ValidateOnStart(),
            Map = static app => app.MapGet("/cart", static (IOptionsMonitor<CartOptions> cart) => cart.CurrentValue.ToString()),
            Observe = static visit => visit.GetAsync("/cart"),
            Changes = [Live("Cart:Limit=20"), Refused("Cart:Limit=500"), Misspelt("Cart:Limt=20")],
        },
        new($"{binder}: IOptions that are validated on start")
        {
            Settings = Cart,
            Configure = b => bind(b.Services).ValidateDataAnnotations().ValidateOnStart(),
            Map = static app => app.MapGet("/cart", static (IOptions<CartOptions> cart) => cart.Value.ToString()),
            Observe = static visit => visit.GetAsync("/cart"),
            Changes = [Good("Cart:Limit=20"), Refused("Cart:Limit=500"), Misspelt("Cart:Limt=20")],
        },
        new($"{binder}: a snapshot")
        {
            Settings = Cart,
            Configure = b => bind(b.Services),
            Map = static app => app.MapGet("/cart", static (IOptionsSnapshot<CartOptions> cart) => cart.Value.ToString()),
            Observe = static visit => visit.GetAsync("/cart"),
            Changes = [Live("Cart:Countries:1=FR"), Refused("Cart:Limit=ten"), Misspelt("Cart:Contries:1=FR")],
        },
        new($"{binder}: IOptions in a lazily created singleton beside a snapshot")
        {
            Settings = Cart,
            Configure = b => bind(b.Services).ValidateDataAnnotations().Services
                .AddSingleton(static s => new Checkout(s.GetRequiredService<IOptions<CartOptions>>().Value.Limit)),
            Map = static app =>
            {
                app.MapGet("/checkout", static (Checkout checkout) => checkout.Limit);
                app.MapGet("/cart", static (IOptionsSnapshot<CartOptions> cart) => cart.Value.ToString());
            },
            Observe = static visit => visit.GetAsync("/checkout", "/cart"),
            Changes = [Good("Cart:Limit=20"), Refused("Cart:Limit=0"), Misspelt("Cart:Limit=2O")],
        },
        new($"{binder}: Get at startup and in each request")
        {
            Settings = Cart,
            Map = app =>
            {
                CartOptions atStartup = get(app.Configuration);
                app.MapGet("/checkout", () => atStartup.Limit);
                app.MapGet("/cart", (IConfiguration configuration) => get(configuration).ToString());
            },
            Observe = static visit => visit.GetAsync("/checkout", "/cart"),
            Changes = [Good("Cart:Limit=20"), Refused("Cart:Limit=ten").PassesCheck(BlindSpot.ReadByStartupCode), Misspelt("Cart:Limt=20")],
        },
    ];

    private sealed record Checkout(int Limit);
}
