using Microsoft.AspNetCore.Builder;
using Microsoft.EntityFrameworkCore;
using Microsoft.EntityFrameworkCore.Storage;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using static Etcd.Configuration.Tests.Libraries.Change;

namespace Etcd.Configuration.Tests.Libraries;

/// <summary>A pool builds its contexts' options once. The databases "blue" and "green" have a row with their name, and others are empty.</summary>
internal static class DbContextCases
{
    // Read-only once seeded. EF Core builds a service provider for each root, and throws at the twentieth.
    private static readonly Lazy<InMemoryDatabaseRoot> s_databases = new(Seed);

    public static LibraryCase[] All =>
    [
        new("Pooled DbContext: a connection string beside an endpoint")
        {
            Settings = ["ConnectionStrings:Shop=blue"],
            Configure = static b => b.Services.AddDbContextPool<ShopContext>(
                o => o.UseInMemoryDatabase(b.Configuration.GetConnectionString("Shop")!, s_databases.Value)),
            Map = static app =>
            {
                MapShop(app);
                app.MapGet("/info", static (IConfiguration configuration) => configuration.GetConnectionString("Shop"));
            },
            Observe = static visit => visit.GetAsync("/shop", "/info"),
            Changes =
            [
                Good("ConnectionStrings:Shop=green"),
                Refused("ConnectionStrings:Shop=missing").PassesCheck(BlindSpot.RefusedWhenUsed).Copied(),
                Misspelt("ConnectionStrings:Shpo=green"),
            ],
        },
        WithOptions("IOptions", static s => s.GetRequiredService<IOptions<DatabaseOptions>>().Value),
    ];

    private static LibraryCase WithOptions(string name, Func<IServiceProvider, DatabaseOptions> read) => new($"Pooled DbContext: {name} beside a monitor")
    {
        Settings = ["Database:Name=blue"],
        Configure = b => b.Services
            .AddDbContextPool<ShopContext>((services, o) => o.UseInMemoryDatabase(read(services).Name, s_databases.Value))
            .AddOptions<DatabaseOptions>().BindConfiguration("Database").Validate(static o => o.Name != "", "The name is empty.").ValidateOnStart(),
        Map = static app =>
        {
            MapShop(app);
            app.MapGet("/info", static (IOptionsMonitor<DatabaseOptions> database) => database.CurrentValue.Name);
        },
        Observe = static visit => visit.GetAsync("/shop", "/info"),
        Changes = [Good("Database:Name=green"), Refused("Database:Name="), Misspelt("Database:Name=gren").PassesCheck(BlindSpot.RefusedWhenUsed)],
    };

    private static void MapShop(WebApplication app) => app.MapGet("/shop", static async (ShopContext db) => (await db.Shops.SingleAsync()).Id);

    private static InMemoryDatabaseRoot Seed()
    {
        var root = new InMemoryDatabaseRoot();
        foreach (string name in (string[])["blue", "green"])
        {
            using var db = new ShopContext(new DbContextOptionsBuilder<ShopContext>().UseInMemoryDatabase(name, root).Options);
            db.Shops.Add(new(name));
            db.SaveChanges();
        }

        return root;
    }

    internal sealed record Shop(string Id);

    internal sealed class ShopContext(DbContextOptions<ShopContext> options) : DbContext(options)
    {
        public DbSet<Shop> Shops => Set<Shop>();
    }

    internal sealed class DatabaseOptions
    {
        public string Name { get; set; } = "";
    }
}
